//! Writes past samples into a running server, including staleness markers, which promtool's file formats cannot hold.
//!
//! Remote write 1.0 is one Protocol Buffers message (`prompb/remote.proto`) in a Snappy block. Both are simple enough
//! for this one message to be encoded here; the Snappy block is a single literal.

use std::collections::BTreeMap;

use crate::http::{answer, client};

/// The NaN that marks the end of a series (`model/value/value.go`).
pub const STALE: f64 = f64::from_bits(0x7ff0_0000_0000_0002);

/// One series with its samples.
#[derive(Debug, Clone)]
pub struct TimeSeries {
    /// The labels, including `__name__`.
    pub labels: BTreeMap<String, String>,
    /// Milliseconds since 1970 and values, oldest first.
    pub samples: Vec<(u64, f64)>,
}

/// Sends the series to the server at `url`.
pub async fn write(url: &str, series: &[TimeSeries]) -> Result<(), String> {
    let fields: Vec<_> = series.iter().map(|series| field(1, &time_series(series))).collect();
    if fields.is_empty() {
        return Ok(());
    }
    let request = client(None)
        .post(format!("{url}/api/v1/write"))
        .header("content-encoding", "snappy")
        .header("content-type", "application/x-protobuf")
        .header("x-prometheus-remote-write-version", "0.1.0")
        .body(literal(&fields.concat()));
    answer(request).await.map(drop)
}

/// Encodes a `TimeSeries` message: the labels (field 1, sorted by name) and the samples (field 2).
fn time_series(series: &TimeSeries) -> Vec<u8> {
    let mut message = Vec::new();
    for (name, value) in &series.labels {
        let label = [field(1, name.as_bytes()), field(2, value.as_bytes())];
        message.append(&mut field(1, &label.concat()));
    }
    for (milliseconds, value) in &series.samples {
        // The value is a double (1), the time a varint (2).
        let sample: [&[u8]; 4] = [&[1 << 3 | 1], &value.to_le_bytes(), &[2 << 3], &varint(*milliseconds)];
        message.append(&mut field(2, &sample.concat()));
    }
    message
}

/// Encodes a length-delimited field, which is a string or a nested message.
fn field(number: u8, content: &[u8]) -> Vec<u8> {
    [vec![number << 3 | 2], varint(length(content)), content.to_vec()].concat()
}

fn varint(mut number: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    loop {
        let low = number.to_le_bytes()[0] & 0x7f;
        number >>= 7;
        if number == 0 {
            bytes.push(low);
            return bytes;
        }
        bytes.push(low | 0x80);
    }
}

/// Wraps `content` in a Snappy block: the total length, then one literal with a four-byte length.
fn literal(content: &[u8]) -> Vec<u8> {
    let last = u32::try_from(content.len() - 1).expect("a test writes less than 4 GiB");
    [
        varint(length(content)),
        vec![63 << 2],
        last.to_le_bytes().to_vec(),
        content.to_vec(),
    ]
    .concat()
}

fn length(content: &[u8]) -> u64 {
    content.len() as u64
}
