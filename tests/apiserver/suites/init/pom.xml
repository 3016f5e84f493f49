<!-- The jars of Shop.java. -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>dev.metricautoscaler</groupId>
  <artifactId>shop</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>io.micrometer</groupId>
      <artifactId>micrometer-registry-prometheus</artifactId>
      <version>1.18.1</version>
    </dependency>
  </dependencies>
</project>
