import java.io.*;
import java.net.Socket;
import java.util.concurrent.*;
import javax.security.sasl.Sasl;
import org.apache.zookeeper.*;
import org.apache.zookeeper.Watcher.Event.*;
import org.apache.zookeeper.client.ZKClientConfig;

/** Logs in with the sections of jaas.conf, and prints what each may do: java SaslLogins.java PORT. */
public class SaslLogins {
  public static void main(String[] words) throws Exception {
    var events = new LinkedBlockingQueue<WatchedEvent>();
    var owner = open(words[0], "Client", events::add);
    owner.create("/own", null, ZooDefs.Ids.CREATOR_ALL_ACL, CreateMode.EPHEMERAL);
    System.out.println("> acl " + owner.getACL("/own", null).get(0).toString().trim());
    for (var info : owner.whoAmI()) if (info.getAuthScheme().equals("sasl")) System.out.println("> I am " + info.getUser());
    for (var section : new String[] {"Super", "Admin", "Other", "Wrong"}) {
      var code = new CompletableFuture<Integer>();
      open(words[0], section, event -> {}).getData("/own", false, (error, path, context, data, stat) -> code.complete(error), null);
      // A refused client reports its waiting requests by one of several codes.
      System.out.println("> " + section + " " + (code.get() == 0 || code.get() == -102 ? code.get() : "refused"));
    }
    owner.getData("/own", true, null);
    events.clear();
    owner.getTestable().closeSocket();
    while (events.take().getState() != KeeperState.SaslAuthenticated) {}
    owner.setData("/own", null, -1);
    System.out.println("> after a reconnect " + events.take().getType());
    owner.close();
    System.out.println("> with the authzid of admin " + whoAmIWithAuthzid(Integer.parseInt(words[0])).replaceAll("(?s).*sasl....([a-z]+).*", "$1"));
    System.exit(0);
  }

  static ZooKeeper open(String port, String section, Watcher watcher) throws IOException {
    var config = new ZKClientConfig();
    config.setProperty(ZKClientConfig.LOGIN_CONTEXT_NAME_KEY, section);
    return new ZooKeeper("127.0.0.1:" + port, 20_000, watcher, config);
  }

  /** ZooKeeper's client cannot ask to act as another user, but Java's own SASL can. */
  static String whoAmIWithAuthzid(int port) throws Exception {
    var sasl = Sasl.createSaslClient(new String[] {"DIGEST-MD5"}, "admin", "zookeeper", "zk-sasl-md5", null, callbacks -> {
      new SaslClientCallbackHandler("other-s\u00e9cret", "Client").handle(callbacks);
      for (var one : callbacks) if (one instanceof javax.security.auth.callback.NameCallback name) name.setName("other");
    });
    try (var socket = new Socket("127.0.0.1", port)) {
      exchange(socket, new byte[16], 0, 0, 0, 20_000, 0, 0);
      for (var token = new byte[0]; !sasl.isComplete(); ) token = sasl.evaluateChallenge(exchange(socket, token, 1, ZooDefs.OpCode.sasl));
      return new String(exchange(socket, new byte[0], 2, ZooDefs.OpCode.whoAmI));
    }
  }

  /** Sends the numbers and a buffer. Returns what follows the header and the first length of the answer. */
  static byte[] exchange(Socket socket, byte[] buffer, int... numbers) throws IOException {
    var output = new DataOutputStream(socket.getOutputStream());
    output.writeInt(4 * numbers.length + 4 + buffer.length);
    for (int number : numbers) output.writeInt(number);
    output.writeInt(buffer.length);
    output.write(buffer);
    var input = new DataInputStream(socket.getInputStream());
    var answer = input.readNBytes(input.readInt());
    return java.util.Arrays.copyOfRange(answer, 20, answer.length);
  }
}
