//! A TCP proxy for PostgreSQL that can drop connections or silently stop forwarding traffic.

use std::net::SocketAddr;
use std::sync::Mutex;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};

pub struct Gate {
    address: SocketAddr,
    server: SocketAddr,
    listening: Mutex<Option<JoinHandle<()>>>,
    /// Incremented to stop forwarding on all existing connections.
    frozen: watch::Sender<u64>,
}

impl Gate {
    /// Starts a proxy for the server in `url`, and returns it with a URL that connects through it.
    pub async fn before(url: &str) -> (Self, String) {
        let mut url = url::Url::parse(url).unwrap();
        let server = url.socket_addrs(|| None).unwrap()[0];
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        url.set_port(Some(address.port())).unwrap();
        let gate =
            Self { address, server, listening: Mutex::default(), frozen: watch::Sender::new(0) };
        gate.listen(listener);
        (gate, url.into())
    }

    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Closes all connections and refuses new ones.
    pub async fn close(&self) {
        let listening = self.listening.lock().unwrap().take().unwrap();
        listening.abort();
        listening.await.ok();
    }

    /// Resumes accepting connections.
    pub async fn open(&self) {
        self.listen(TcpListener::bind(self.address).await.unwrap());
    }

    /// Stops forwarding traffic on existing connections, without closing them.
    pub fn freeze(&self) {
        self.frozen.send_modify(|count| *count += 1);
    }

    fn listen(&self, listener: TcpListener) {
        let (server, frozen) = (self.server, self.frozen.subscribe());
        let listening = tokio::spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                connections.spawn(carry(client, server, frozen.clone()));
            }
        });
        *self.listening.lock().unwrap() = Some(listening);
    }
}

async fn carry(mut client: TcpStream, server: SocketAddr, mut frozen: watch::Receiver<u64>) {
    frozen.mark_unchanged();
    let mut server = TcpStream::connect(server).await.unwrap();
    tokio::select! {
        _ = tokio::io::copy_bidirectional(&mut client, &mut server) => {}
        _ = frozen.changed() => std::future::pending().await,
    }
}
