import java.net.URI;
import java.util.Map;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.MessageAttributeValue;
import software.amazon.awssdk.services.sqs.model.QueueDoesNotExistException;

/** Java's SDK, which also checks the MD5 of attributes. Arguments: URL, access key, secret. */
public class WithJava {
  public static void main(String[] words) {
    var credentials = StaticCredentialsProvider.create(AwsBasicCredentials.create(words[1], words[2]));
    var builder = SqsClient.builder().endpointOverride(URI.create(words[0])).region(Region.US_EAST_1);
    try (var sqs = builder.credentialsProvider(credentials).build()) {
      var url = sqs.createQueue(request -> request.queueName("java")).queueUrl();
      var attributes = Map.of(
          "text", MessageAttributeValue.builder().dataType("String").stringValue("gr\u00fc\u00dfe").build(),
          "Zahl", MessageAttributeValue.builder().dataType("Number.int").stringValue("007").build(),
          "bytes", MessageAttributeValue.builder().dataType("Binary").binaryValue(SdkBytes.fromUtf8String("b")).build());
      for (var body : new String[] {"one", "two"})
        sqs.sendMessage(request -> request.queueUrl(url).messageBody(body).messageAttributes(attributes));
      var answer = sqs.receiveMessage(request -> request.queueUrl(url).maxNumberOfMessages(10).messageAttributeNames("All"));
      for (var message : answer.messages()) {
        System.out.println("got " + message.body() + " " + message.messageAttributes().equals(attributes));
        sqs.deleteMessage(request -> request.queueUrl(url).receiptHandle(message.receiptHandle()));
      }
      sqs.getQueueUrl(request -> request.queueName("missing"));
    } catch (QueueDoesNotExistException expected) {
      System.out.println("got no queue");
    }
  }
}
