//! Builds container images from programs on this machine, so that the nodes need no outside registry.
//!
//! buildah builds them from scratch by copying files, which needs no extra privileges. A dynamically linked program
//! brings this machine's shared libraries.

use std::fs;
use std::io;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use super::NodeError;
use super::run;

/// The busybox image, which serves both as the pause image and as the toolbox of test workloads.
pub(super) const PAUSE: &str = "localhost/busybox:1";

/// The binary from Debian's busybox-static package.
const BUSYBOX: &str = "/bin/busybox";

/// The binary from Debian's python3 package.
const PYTHON: &str = "/usr/bin/python3";

/// The reason why an image could not be built.
#[derive(Debug, thiserror::Error)]
pub enum ImageError {
    /// A file for the image is missing.
    #[error("failed to put {} into an image", path.display())]
    Missing {
        /// The missing file.
        path: PathBuf,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
}

/// An image to import into the nodes.
#[derive(Debug, Clone)]
pub struct Image {
    /// The image name, including its tag.
    name: String,
    content: Content,
}

#[derive(Debug, Clone)]
enum Content {
    /// A prebuilt OCI archive.
    Archive(PathBuf),
    /// Local files and directories to copy to the same paths, with an entry point and symlinks to create.
    Files {
        paths: Vec<PathBuf>,
        entrypoint: Vec<String>,
        links: Vec<(String, String)>,
    },
}

impl Image {
    /// Returns the image `name` from an existing OCI archive.
    pub fn from_archive(name: impl Into<String>, archive: impl Into<PathBuf>) -> Self {
        Self {
            name: name.into(),
            content: Content::Archive(archive.into()),
        }
    }

    /// Returns an image `<repository>:1` that runs this program.
    pub fn from_program(repository: &str, program: impl Into<PathBuf>) -> Self {
        let program = program.into();
        let entrypoint = vec![program.display().to_string()];
        Self::from_files(&format!("{repository}:1"), vec![program], entrypoint)
    }

    /// Returns an image that contains these local files and directories at the same paths.
    pub fn from_files(name: &str, paths: Vec<PathBuf>, entrypoint: Vec<String>) -> Self {
        Self {
            name: name.to_owned(),
            content: Content::Files {
                paths,
                entrypoint,
                links: Vec::new(),
            },
        }
    }

    /// Returns the same image under another name and tag.
    pub(super) fn with_name(self, name: &str) -> Self {
        let name = name.to_owned();
        Self { name, ..self }
    }

    /// Adds a symlink to the image.
    #[must_use]
    pub fn with_link(mut self, link: &str, target: &str) -> Self {
        if let Content::Files { links, .. } = &mut self.content {
            links.push((link.to_owned(), target.to_owned()));
        }
        self
    }

    /// Returns `localhost/python:1`, which contains this machine's Python and its standard library.
    pub fn python() -> Result<Self, ImageError> {
        let missing = |source| ImageError::Missing {
            path: PathBuf::from(PYTHON),
            source,
        };
        // `python3` is a symlink to a versioned binary such as `python3.13`.
        let program = fs::canonicalize(PYTHON).map_err(missing)?;
        let name = program.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let library = Path::new("/usr/lib").join(&name);
        let entrypoint = vec![program.display().to_string()];
        let image = Self::from_files("localhost/python:1", vec![program, library], entrypoint);
        Ok(image.with_link("/usr/bin/python", &name))
    }

    /// Returns `localhost/curl:1`, which contains this machine's curl, a shell and common script utilities.
    pub fn curl() -> Self {
        let paths = ["/usr/bin/curl", "/usr/bin/getent", BUSYBOX]
            .map(PathBuf::from)
            .to_vec();
        let image = Self::from_files("localhost/curl:1", paths, vec!["/usr/bin/curl".to_owned()]);
        image.with_applets(&["sh", "base64", "cat", "head", "sed", "seq", "sleep", "tr"])
    }

    /// Returns `localhost/busybox:1`, with a shell, `wget`, `httpd` and more. Its default command sleeps forever.
    pub(super) fn busybox() -> Self {
        let entrypoint = [BUSYBOX, "sleep", "infinity"].map(str::to_owned).to_vec();
        let image = Self::from_files(PAUSE, vec![PathBuf::from(BUSYBOX)], entrypoint);
        image.with_applets(&[
            "sh", "cat", "cp", "date", "echo", "httpd", "ls", "mkdir", "sleep", "wget",
        ])
    }

    /// Adds a symlink to busybox in `/bin` for each applet.
    fn with_applets(self, applets: &[&str]) -> Self {
        let link = |image: Self, applet: &&str| image.with_link(&format!("/bin/{applet}"), BUSYBOX);
        applets.iter().fold(self, link)
    }
}

/// An image saved as an OCI archive.
#[derive(Debug)]
pub(super) struct Archive {
    path: PathBuf,
    name: String,
}

/// Returns an archive for each image, building the missing ones under `directory`.
pub(super) async fn archives(
    images: impl Iterator<Item = &Image>,
    directory: &Path,
) -> Result<Vec<Archive>, NodeError> {
    let mut archives = Vec::new();
    for (number, image) in images.enumerate() {
        let path = match &image.content {
            Content::Archive(path) => path.clone(),
            Content::Files { .. } => build(image, &directory.join(format!("image-{number}"))).await?,
        };
        let name = image.name.clone();
        archives.push(Archive { path, name });
    }
    Ok(archives)
}

/// Imports an image into the containerd at `socket`.
pub(super) async fn import(socket: &str, archive: &Archive) -> Result<(), NodeError> {
    let path = archive.path.display().to_string();
    let arguments = ["--address", socket, "--namespace", "k8s.io", "images", "import", &path];
    run("ctr", &arguments).await?;
    let name = format!("name=={}", archive.name);
    let listed = run(
        "ctr",
        &[
            "--address",
            socket,
            "--namespace",
            "k8s.io",
            "images",
            "list",
            "--quiet",
            &name,
        ],
    )
    .await?;
    if listed.trim().is_empty() {
        return Err(NodeError::Command {
            command: format!("ctr {}", arguments.join(" ")),
            stderr: format!("the archive has no image {}", archive.name),
        });
    }
    Ok(())
}

async fn build(image: &Image, directory: &Path) -> Result<PathBuf, NodeError> {
    let Content::Files {
        paths,
        entrypoint,
        links,
    } = &image.content
    else {
        unreachable!("an archive is not built");
    };
    let root = directory.join("root");
    for path in paths {
        copy(path, &root).await?;
    }
    // Only files are scanned for shared libraries, not the contents of directories.
    for library in libraries(paths.iter().filter(|path| path.is_file())).await? {
        copy(&library, &root).await?;
    }
    for (link, target) in links {
        let link = root.join(link.trim_start_matches('/'));
        fs::create_dir_all(link.parent().expect("a link lies in a directory"))?;
        symlink(target, link)?;
    }
    fs::create_dir_all(root.join("tmp"))?;
    let entrypoint = serde_json::json!(entrypoint);
    fs::write(
        directory.join("Dockerfile"),
        format!("FROM scratch\nCOPY root /\nENTRYPOINT {entrypoint}\n"),
    )?;
    pack(&image.name, directory).await
}

/// Builds and exports the image with private buildah storage, so that the user's own images are not affected.
async fn pack(name: &str, directory: &Path) -> Result<PathBuf, NodeError> {
    let below = |name: &str| directory.join(name).display().to_string();
    let (storage, state) = (below("storage"), below("storage-state"));
    let store = ["--storage-driver", "vfs", "--root", &storage, "--runroot", &state];
    let (dockerfile, context) = (below("Dockerfile"), directory.display().to_string());
    let bud = [
        "bud",
        "--quiet",
        "--isolation",
        "chroot",
        "--file",
        &dockerfile,
        "--tag",
        name,
        &context,
    ];
    run("buildah", &[&store[..], &bud].concat()).await?;
    let archive = directory.join("image.tar");
    let destination = format!("oci-archive:{}:{name}", archive.display());
    run(
        "buildah",
        &[
            &store[..],
            &["push", "--quiet", "--disable-compression", name, &destination],
        ]
        .concat(),
    )
    .await?;
    fs::remove_dir_all(&storage)?;
    Ok(archive)
}

/// Copies `path` to the same path under `root`, following symlinks.
async fn copy(path: &Path, root: &Path) -> Result<(), NodeError> {
    let target = root.join(path.strip_prefix("/").unwrap_or(path));
    let parent = target.parent().expect("a file lies in a directory");
    let missing = |source| ImageError::Missing {
        path: path.to_owned(),
        source,
    };
    fs::create_dir_all(parent).map_err(missing)?;
    if path.is_dir() {
        let (from, to) = (path.display().to_string(), parent.display().to_string());
        run("cp", &["--archive", "--dereference", &from, &to]).await?;
    } else {
        fs::copy(path, target).map_err(missing)?;
    }
    Ok(())
}

/// Returns the shared libraries that `ldd` lists for these programs.
async fn libraries(programs: impl Iterator<Item = &PathBuf>) -> Result<Vec<PathBuf>, NodeError> {
    let mut libraries = Vec::new();
    for program in programs {
        // `ldd` fails on a static program, which needs no libraries.
        let listed = run("ldd", &[&program.display().to_string()]).await.unwrap_or_default();
        let words = listed.lines().flat_map(|line| line.split_whitespace());
        libraries.extend(words.filter(|word| word.starts_with('/')).map(PathBuf::from));
    }
    libraries.sort();
    libraries.dedup();
    Ok(libraries)
}
