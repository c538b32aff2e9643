//! A TCP proxy for PostgreSQL that can drop connections or silently stop forwarding traffic.

use std::net::SocketAddr;
use std::sync::Mutex;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};

pub struct DatabaseProxy {
    address: SocketAddr,
    upstream: SocketAddr,
    accept_task: Mutex<Option<JoinHandle<()>>>,
    /// Incremented to stop forwarding on all existing connections.
    freeze_generation: watch::Sender<u64>,
}

impl DatabaseProxy {
    /// Starts a proxy for the server in `url`, and returns it with a URL that connects through it.
    pub async fn start(url: &str) -> (Self, String) {
        let mut url = url::Url::parse(url).unwrap();
        let upstream = url.socket_addrs(|| None).unwrap()[0];
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        url.set_port(Some(address.port())).unwrap();
        let proxy = Self {
            address,
            upstream,
            accept_task: Mutex::default(),
            freeze_generation: watch::Sender::new(0),
        };
        proxy.listen(listener);
        (proxy, url.into())
    }

    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Closes all connections and refuses new ones.
    pub async fn close(&self) {
        let accept_task = self.accept_task.lock().unwrap().take().unwrap();
        accept_task.abort();
        accept_task.await.ok();
    }

    /// Resumes accepting connections.
    pub async fn reopen(&self) {
        self.listen(TcpListener::bind(self.address).await.unwrap());
    }

    /// Stops forwarding traffic on existing connections, without closing them.
    pub fn freeze(&self) {
        self.freeze_generation.send_modify(|count| *count += 1);
    }

    fn listen(&self, listener: TcpListener) {
        let server = self.upstream;
        let freeze_signal = self.freeze_generation.subscribe();
        let accept_task = tokio::spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                connections.spawn(forward(client, server, freeze_signal.clone()));
            }
        });
        *self.accept_task.lock().unwrap() = Some(accept_task);
    }
}

async fn forward(
    mut client: TcpStream,
    server: SocketAddr,
    mut freeze_signal: watch::Receiver<u64>,
) {
    freeze_signal.mark_unchanged();
    let mut server = TcpStream::connect(server).await.unwrap();
    tokio::select! {
        _ = tokio::io::copy_bidirectional(&mut client, &mut server) => {}
        _ = freeze_signal.changed() => std::future::pending().await,
    }
}
