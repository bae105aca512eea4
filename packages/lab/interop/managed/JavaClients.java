// `java JavaClients CLIENT`: see clients.ts.
import java.sql.DriverManager;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.sqs.SqsClient;

public class JavaClients {
  static final String SPACE = System.getenv("SPACE"), WORD = System.getenv("WORD");

  public static void main(String[] words) throws Exception {
    System.out.println(switch (words[0]) {
      case "jdbc" -> jdbc();
      case "s3" -> s3();
      case "sqs" -> sqs();
      default -> throw new IllegalArgumentException(words[0]);
    });
  }

  static String jdbc() throws Exception {
    var connection = DriverManager.getConnection(System.getenv("JDBC_DATABASE_URL"));
    var rows = connection.createStatement().executeQuery("insert into %s values ('%s') returning word".formatted(SPACE, WORD));
    rows.next();
    return rows.getString(1);
  }

  static String s3() {
    var s3 = S3Client.create();
    s3.putObject(put -> put.bucket(SPACE).key(WORD), RequestBody.fromString(WORD));
    return s3.getObjectAsBytes(get -> get.bucket(SPACE).key(WORD)).asUtf8String();
  }

  static String sqs() {
    var sqs = SqsClient.create();
    var url = sqs.createQueue(create -> create.queueName(SPACE + "--" + WORD)).queueUrl();
    sqs.sendMessage(send -> send.queueUrl(url).messageBody(WORD));
    return sqs.receiveMessage(receive -> receive.queueUrl(url).waitTimeSeconds(10)).messages().get(0).body();
  }
}
