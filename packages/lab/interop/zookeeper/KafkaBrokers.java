import java.time.Duration;
import java.util.*;
import kafka.server.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Time;

/**
 * Two brokers in ZooKeeper mode: java KafkaBrokers.java HOSTS DIRECTORY PORT PORT. Writes 100 records, says "ready", and waits for a line
 * of input. Then it stops the controller, writes 100 more, and says how many a consumer group reads.
 */
public class KafkaBrokers {
  public static void main(String[] words) {
    try {
      run(words);
      System.exit(0);
    } catch (Throwable failure) {
      failure.printStackTrace();
      System.exit(1);
    }
  }

  static void run(String[] words) throws Exception {
    var controller = broker(words, 0);
    var other = broker(words, 1);
    Map<String, Object> client = Map.of(
        "bootstrap.servers", "127.0.0.1:" + words[3], "group.id", "" + UUID.randomUUID(), "auto.offset.reset", "earliest");
    var admin = Admin.create(client);
    while (admin.describeCluster().nodes().get().size() < 2) Thread.sleep(50);
    if (!admin.listTopics().names().get().contains("orders"))
      admin.createTopics(List.of(new NewTopic("orders", 4, (short) 2))).all().get();
    produce(client);
    while (admin.describeTopics(List.of("orders")).allTopicNames().get().get("orders").partitions().stream()
        .anyMatch(partition -> partition.isr().size() < 2)) Thread.sleep(50);

    System.out.println("ready");
    System.in.read();

    controller.shutdown();
    while (!other.kafkaController().isActive()) Thread.sleep(50);
    produce(client);
    admin.createTopics(List.of(new NewTopic("brief", 1, (short) 1))).all().get();
    admin.deleteTopics(List.of("brief")).all().get();
    System.out.println("read " + consume(client) + " records");
    other.shutdown();
  }

  static KafkaServer broker(String[] words, int id) {
    var config = new KafkaConfig(Map.of(
        "broker.id", "" + id,
        "zookeeper.connect", words[0] + "/kafka",
        "zookeeper.set.acl", "" + (System.getProperty("java.security.auth.login.config") != null),
        "log.dirs", words[1] + "/" + id,
        "listeners", "PLAINTEXT://127.0.0.1:" + words[2 + id],
        "log.cleaner.enable", "false",
        "group.initial.rebalance.delay.ms", "0",
        "offsets.topic.num.partitions", "1",
        "offsets.topic.replication.factor", "1"));
    var broker = new KafkaServer(config, Time.SYSTEM, scala.Option.empty(), false);
    broker.startup();
    return broker;
  }

  static void produce(Map<String, Object> client) throws Exception {
    try (var producer = new KafkaProducer<>(client, new StringSerializer(), new StringSerializer())) {
      for (int key = 0; key < 100; key++) producer.send(new ProducerRecord<>("orders", "" + key, "order")).get();
    }
  }

  static int consume(Map<String, Object> client) {
    try (var consumer = new KafkaConsumer<>(client, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("orders"));
      int count = 0;
      while (count == 0 || consumer.assignment().stream().anyMatch(one -> consumer.currentLag(one).orElse(1) > 0))
        count += consumer.poll(Duration.ofMillis(200)).count();
      return count;
    }
  }
}
