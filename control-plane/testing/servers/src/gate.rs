//! A way to PostgreSQL that can be closed, or swallow everything.

use std::net::SocketAddr;
use std::sync::Mutex;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};

pub struct Gate {
    address: SocketAddr,
    server: SocketAddr,
    listening: Mutex<Option<JoinHandle<()>>>,
    /// Connections older than this count carry nothing any more.
    frozen: watch::Sender<u64>,
}

impl Gate {
    /// A gate before the server of `url`, and the URL that leads through it.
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

    /// Ends every connection and refuses new ones.
    pub async fn close(&self) {
        let listening = self.listening.lock().unwrap().take().unwrap();
        listening.abort();
        listening.await.ok();
    }

    /// Takes connections again.
    pub async fn open(&self) {
        self.listen(TcpListener::bind(self.address).await.unwrap());
    }

    /// From here on the connections that exist carry nothing, and stay open.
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
