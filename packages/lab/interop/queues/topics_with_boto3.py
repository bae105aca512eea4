"""boto3's fan-out as tutorials write it, through a relay that loses answers: topics_with_boto3.py URL RELAY_URL"""
import json
import sys

import boto3

sqs = boto3.resource("sqs", endpoint_url=sys.argv[1])
sns = boto3.client("sns", endpoint_url=sys.argv[1])
lossy = boto3.client("sns", endpoint_url=sys.argv[2])
topic = sns.create_topic(Name="boto3", Tags=[])["TopicArn"]
queue = sqs.create_queue(QueueName="boto3")
statement = {"Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage", "Resource": queue.attributes["QueueArn"]}
try:
    queue.set_attributes(Attributes={"Policy": json.dumps({"Statement": [statement]})})
    sys.exit("a policy for everybody is accepted")
except sqs.meta.client.exceptions.UnsupportedOperation:
    statement["Condition"] = {"ArnEquals": {"aws:SourceArn": topic}}
    queue.set_attributes(Attributes={"Policy": json.dumps({"Statement": [statement]})})

sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=statement["Resource"], Attributes={"FilterPolicy": '{"n":[1]}'})
for number in ["2", "1"]:
    attributes = {"n": {"DataType": "Number", "StringValue": number}}
    sent = lossy.publish(TopicArn=topic, Message="a b+c&ü\r\n", MessageAttributes=attributes)["MessageId"]
notifications = [json.loads(message.body) for message in queue.receive_messages(MaxNumberOfMessages=10, WaitTimeSeconds=20)]
assert [(one["MessageId"], one["Message"]) for one in notifications] == [(sent, "a b+c&ü\r\n")]

try:
    sns.get_topic_attributes(TopicArn=topic + "-none")
    sys.exit("a missing topic has attributes")
except sns.exceptions.NotFoundException:
    pass
