// A web service with Micrometer's JVM metrics. No name of its own metrics mentions requests.

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.micrometer.core.instrument.binder.jvm.*;
import io.micrometer.core.instrument.binder.system.*;
import io.micrometer.prometheusmetrics.*;

void main(String[] arguments) throws IOException {
    var registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    List.of(new JvmMemoryMetrics(), new JvmGcMetrics(), new JvmThreadMetrics(), new ClassLoaderMetrics(),
            new JvmCompilationMetrics(), new ProcessorMetrics(), new UptimeMetrics(), new FileDescriptorMetrics())
        .forEach(metrics -> metrics.bindTo(registry));
    System.setProperty("sun.net.httpserver.nodelay", "true");
    var address = new InetSocketAddress(InetAddress.getLoopbackAddress(), Integer.parseInt(arguments[0]));
    var server = HttpServer.create(address, 0);
    server.createContext("/metrics", exchange -> reply(exchange, registry.scrape()));
    server.createContext("/price", exchange -> {
        var price = registry.timer("shop.quote").record(() -> new Random().ints(5_000).sorted().sum());
        registry.counter("shop.client.requests", "service", "tax").increment(2);
        reply(exchange, String.valueOf(price));
    });
    server.start();
}

void reply(HttpExchange exchange, String text) throws IOException {
    var body = text.getBytes(StandardCharsets.UTF_8);
    exchange.getResponseHeaders().add("Content-Type", "text/plain; version=0.0.4");
    exchange.sendResponseHeaders(200, body.length);
    try (var stream = exchange.getResponseBody()) {
        stream.write(body);
    }
}
