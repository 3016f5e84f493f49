//! Converts the HPAs and `ScaledObject`s of public projects.

use std::fs;

use serde_json::json;

use crate::plugin::{autoscalers, mas};
use crate::shared::repository;
use crate::test_env::TestEnv;

#[tokio::test]
#[ignore = "needs ../shared: make test-shared"]
async fn each_sample_manifest_converts_to_a_valid_object_or_reports_why_not() {
    let env = TestEnv::new("convert").await;
    for (folder, at_least) in [("hpa", 36), ("keda", 18)] {
        let directory = repository().join("../shared/corpus").join(folder);
        let files =
            fs::read_dir(&directory).unwrap_or_else(|error| panic!("cannot read {}: {error}", directory.display()));
        let (mut converted, mut objects) = (0, Vec::new());
        for path in files.map(|file| file.unwrap().path()) {
            let (code, output, errors) = mas(&["convert", "-f", "-"], &fs::read(&path).unwrap()).await;
            if code == 0 {
                assert!(!autoscalers(&output).is_empty(), "{}", path.display());
                converted += 1;
            } else {
                println!("{folder}/{}: {}", path.file_name().unwrap().display(), errors.trim());
                assert!(errors.contains("not converted: "), "{errors}");
            }
            objects.extend(autoscalers(&output));
        }
        let list = json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string();
        // `convert` keeps a placeholder, which its user fills in.
        let list = list.replace("YOUR_APP_NAME", "web").replace("YOUR_APP_DC_NAME", "web");
        env.typed("create --dry-run=server --validate=strict -f -", &list)
            .await
            .unwrap();
        println!(
            "{folder}: {converted} files converted, {} objects accepted",
            objects.len()
        );
        assert!(converted >= at_least);
    }
}
