//! Runs the release workflow's steps against a local registry, and then the commands in the release notes. A key
//! replaces GitHub's identity, and no attestation is made.

use crate::reader::Reader;
use crate::test_namespace::with_unchecked_namespace;
use acceptance::docs::code_blocks;

const WORKFLOW: &str = r#"
export REGISTRY=registry.example.com/team GITHUB_REPOSITORY=team/metric-autoscaler COSIGN_PASSWORD=
export HELM_FLAGS=--plain-http COSIGN_ALLOW_HTTP_REGISTRY=true
cosign generate-key-pair
make release publish sign 'ARCHITECTURES=$(NATIVE)' PLUGIN= WORK="$TMPDIR/release" \
    COSIGN_FLAGS='--key cosign.key --use-signing-config=false --tlog-upload=false'
"#;

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn commands_in_the_release_notes_verify_and_install_the_release() {
    with_unchecked_namespace("release", async |ns| {
        let maintainer = Reader::new(&ns.installation.cluster, "maintainer");
        tokio::join!(maintainer.run(WORKFLOW), ns.installation.uninstall());
        let notes = maintainer.run("cat dist/notes.md").await;
        let [verify, install] = code_blocks(&notes).try_into().unwrap();

        let with_the_key = |line: &str| match line.split([' ', '=']).next() {
            Some("signer") => "signer=(--key ../cosign.pub --insecure-ignore-tlog)\n".to_owned(),
            Some("gh") => String::new(),
            _ => format!("{line}\n"),
        };
        let verify: String = verify.lines().map(with_the_key).collect();
        assert_eq!(verify.matches("cosign verify").count(), 3);
        let verified = maintainer
            .run(&format!("cd dist; export COSIGN_ALLOW_HTTP_REGISTRY=true\n{verify}"))
            .await;
        assert_eq!(verified.matches(": OK").count(), 7, "{verified}");

        maintainer
            .run(&format!("cd /; {} --plain-http", install.trim_end()))
            .await;
        ns.start_autoscaled_web(2).await;
        let image = ns.installation.leader().await.image;
        let (name, digest) = image.split_once('@').unwrap();
        assert!(
            name.starts_with("registry.example.com/team/") && notes.contains(digest),
            "{image}"
        );
        ns.installation.uninstall_chart().await;
    })
    .await;
}
