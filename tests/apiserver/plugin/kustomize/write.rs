//! Disturbs `convert --write`, and checks what it leaves in the tree.

use rstest::rstest;
use tempfile::TempDir;

use super::{PROD, Tree, summary};
use crate::test_env::assert_contains;

const CONVERT: &str = "kubectl-mas convert -f web --write";
/// Prints the name, the mode and the checksum of everything in the tree.
const STATE: &str = "find . -printf '%p %M %l\\n' -type f -exec cksum {} + | sort";

/// An overlay whose patch `convert` does not see, so that only the comparison keeps its maximum.
const HIDDEN_PATCH: &str = "resources: [../web]
transformers: [bounds]
== prod/bounds/kustomization.yaml
resources: [patch.yaml]
== prod/bounds/patch.yaml
{apiVersion: builtin, kind: PatchTransformer, metadata: {name: a}, target: {kind: HorizontalPodAutoscaler}, path: max.txt}
== prod/max.txt
- {op: replace, path: /spec/maxReplicas, value: 80}";

impl Tree {
    /// Converts the tree, and runs a script before the fourth rendering: that of `web` after the conversion.
    /// Returns the exit code, the errors, and what is left in `TMPDIR`.
    async fn convert_while(&self, script: &str) -> (i32, String, String) {
        let outside = TempDir::new().unwrap();
        let outside = outside.path().display();
        let wrapper = format!(
            "#!/bin/sh\necho >>{outside}/calls\nif [ $(wc -l <{outside}/calls) = 4 ]; then {script}; fi\nexec $REAL \"$@\""
        );
        let (code, left, errors) = self
            .run(&format!(
                "mkdir {outside}/tmp; cat >{outside}/kubectl <<'END'\n{wrapper}\nEND\nchmod +x {outside}/kubectl
                export REAL=$(command -v kubectl)
                PATH={outside}:$PATH TMPDIR={outside}/tmp {CONVERT} >/dev/null || code=$?
                ls -A {outside}/tmp; exit $code"
            ))
            .await;
        (code, errors, left)
    }
}

#[rstest]
#[case::in_the_copy("web/all.yaml")]
#[case::in_the_tree("z.yaml")]
#[tokio::test]
async fn file_size_limit_changes_no_file(#[case] large: &str) {
    let tree = Tree::new(PROD);
    tree.ok(&format!(
        "cp web/all.yaml z.yaml; seq -f '# %g' 9000 | cat - z.yaml >new; mv new {large}"
    ))
    .await;
    let before = tree.ok(STATE).await;
    let (code, _, errors) = tree.run(&format!("ulimit -f 16; {CONVERT} -f z.yaml || exit")).await;
    assert_eq!(tree.ok(STATE).await, before);
    assert_eq!(code, 1, "{errors}");
    assert_contains(&errors, "no file was changed");
    assert_contains(&errors, large);
}

#[rstest]
#[tokio::test]
async fn signal_changes_no_file_and_the_next_run_converts(#[values("INT", "TERM", "HUP", "KILL")] signal: &str) {
    let tree = Tree::new(PROD);
    let before = tree.ok(STATE).await;
    let (code, errors, left) = tree.convert_while(&format!("kill -{signal} $PPID")).await;
    assert_eq!(tree.ok(STATE).await, before);
    if signal == "KILL" {
        assert_eq!(code, 137);
    } else {
        assert_eq!((code, left.as_str()), (1, ""));
        assert_contains(&errors, "no file was changed, because the command was interrupted");
    }
    tree.ok(CONVERT).await;
    assert_eq!(summary(&tree.meaning("prod").await), "prod-web 1-15");
}

#[tokio::test]
async fn conversion_that_the_comparison_rejects_is_never_in_the_tree() {
    let tree = Tree::new(HIDDEN_PATCH);
    tree.convert_while("kill -INT $PPID").await;
    assert_eq!(summary(&tree.meaning("prod").await), "web 1-80");
    let (_, _, errors) = tree.run(CONVERT).await;
    assert_contains(&errors, "would have spec.maxReplicas: 2 in place of 80");
}

#[rstest]
#[case::edited_autoscaler("echo '# mine' >>web/all.yaml")]
#[case::edited_patch("echo '# mine' >>prod/bounds.yaml")]
#[case::deleted("rm prod/bounds.yaml")]
#[case::created("echo '# mine' >web/metricautoscaler-names.yaml")]
#[tokio::test]
async fn file_that_the_user_changes_meanwhile_stops_the_command(#[case] edit: &str) {
    let [tree, expected] = [PROD; 2].map(Tree::new);
    let (code, errors, left) = tree.convert_while(edit).await;
    assert_eq!(tree.ok(STATE).await, expected.ok(&format!("{edit}; {STATE}")).await);
    assert_eq!((code, left.as_str()), (1, ""));
    assert_contains(&errors, "another program has changed");
}

#[tokio::test]
async fn read_only_file_changes_no_file() {
    let tree = Tree::new(PROD);
    let before = tree.ok(&format!("chmod a-w web/kustomization.yaml; {STATE}")).await;
    let (code, _, errors) = tree.run(CONVERT).await;
    assert_eq!((code, tree.ok(STATE).await), (1, before));
    assert_contains(&errors, "web/kustomization.yaml cannot be written: it is read-only");
}

#[tokio::test]
async fn run_after_a_kill_between_renames_refuses_until_the_list_is_deleted() {
    let tree = Tree::new(PROD);
    let left = "prod/kubectl-mas-unfinished.txt web/.kubectl-mas-a1b2c3.tmp";
    let before = tree.ok(&format!("touch {left}; {STATE}")).await;
    let (code, _, errors) = tree.run(CONVERT).await;
    assert_eq!((code, tree.ok(STATE).await), (1, before));
    assert_contains(&errors, "may have replaced only some files");
    tree.ok(&format!("rm prod/kubectl-mas-unfinished.txt; {CONVERT}")).await;
    assert_eq!(tree.ok("find . -name '*kubectl-mas*'").await, "");
}

#[tokio::test]
async fn modes_line_endings_and_links_stay_also_for_a_base_outside_the_repository() {
    let tree = Tree::new(PROD);
    tree.ok(
        "mkdir -p far/away; mv web far/away; mv .git prod; ln -s ../far/away/web prod/base
        sed -i 's,../web,base,; s,kind: Hor.*,&\\n    name: web,' prod/kustomization.yaml
        mv prod/bounds.yaml prod/real.txt; ln -s real.txt prod/bounds.yaml; chmod 750 prod/real.txt
        mv api far/away; cd far/away/web; sed -i 's,all.yaml,&\\, ../api,' kustomization.yaml
        sed -i 's/$/\\r/' all.yaml; chmod 600 all.yaml",
    )
    .await;
    let (_, _, errors) = tree
        .run("umask 027; cd prod; kubectl mas convert -f base/all.yaml --write")
        .await;
    assert_contains(&errors, "kustomizations compared before and after: 2");
    assert_contains(&tree.ok("cat prod/base/all.yaml").await, "kind: MetricAutoscaler\r\n");
    assert_contains(&tree.ok("cat prod/real.txt").await, "kind: MetricAutoscaler");
    assert_eq!(summary(&tree.meaning("prod").await), "prod-api 2-3, prod-web 1-15");
    let modes = "cd prod; stat -c %A base bounds.yaml real.txt base/all.yaml base/metricautoscaler-names.yaml";
    assert_eq!(
        tree.ok(modes).await,
        "lrwxrwxrwx\nlrwxrwxrwx\n-rwxr-x---\n-rw-------\n-rw-r-----\n"
    );
}

#[tokio::test]
async fn copy_is_private_and_has_only_the_files_that_kustomize_reads() {
    let tree = Tree::new(
        "resources: [../web]
buildMetadata: [originAnnotations]
configMapGenerator: [{name: unrelated, files: [key=a b.txt], envs: [.env]}]
generators:
- |
  {apiVersion: builtin, kind: SecretGenerator, metadata: {name: s}, files: [data/secret]}
transformers: [patch.yaml]
== prod/patch.yaml
{apiVersion: builtin, kind: PatchStrategicMergeTransformer, metadata: {name: p}, paths: [replicas]}
== prod/replicas
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {paused: true}}
== prod/.env
A=1",
    );
    tree.ok("mkdir prod/data
        touch 'prod/a b.txt' prod/data/secret prod/data/dump prod/unrelated .git/pack")
        .await;
    let list = "(stat -c %a $TMPDIR/*; find $TMPDIR -type f -printf '%f\\n' | LC_ALL=C sort) >seen";
    let (code, errors, left) = tree.convert_while(list).await;
    assert_eq!((code, left.as_str()), (0, ""), "{errors}");
    assert_eq!(
        tree.ok("paste -sd, seen").await,
        "700,.env,a b.txt,all.yaml,kustomization.yaml,kustomization.yaml,patch.yaml,replicas,secret\n"
    );
}
