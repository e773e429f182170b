// The Rust crate etcd-client against the endpoint given: each step prints what came back.

use etcd_client::*;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    let endpoints: Vec<String> = std::env::args().skip(1).collect();
    let mut client = Client::connect(endpoints, None).await?;

    client.put("smoke/a", "1", None).await?;
    let got = client.get("smoke/a", None).await?;
    let kv = &got.kvs()[0];
    println!("get: {}={}", kv.key_str()?, kv.value_str()?);

    let txn = Txn::new()
        .when([Compare::value("smoke/a", CompareOp::Equal, "1")])
        .and_then([TxnOp::put("smoke/a", "2", None)]);
    println!("txn: {}", client.txn(txn).await?.succeeded());

    let revision = got.header().unwrap().revision() + 1;
    let options = WatchOptions::new().with_prefix().with_start_revision(revision);
    let mut stream = client.watch("smoke/", Some(options)).await?;
    while let Some(response) = stream.message().await? {
        for event in response.events() {
            let kv = event.kv().unwrap();
            println!("watch: PUT {}={}", kv.key_str()?, kv.value_str()?);
        }
        if !response.events().is_empty() {
            break;
        }
    }

    let lease = client.lease_grant(60, None).await?.id();
    client.put("smoke/leased", "x", Some(PutOptions::new().with_lease(lease))).await?;
    let (mut keeper, mut answers) = client.lease_keep_alive(lease).await?;
    keeper.keep_alive().await?;
    println!("keepalive: {}", answers.message().await?.unwrap().ttl());
    client.lease_revoke(lease).await?;
    println!("after revoke: {}", client.get("smoke/leased", None).await?.count());
    Ok(())
}
