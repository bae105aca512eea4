"""boto3 against a member, and through a relay that loses answers: with_boto3.py URL RELAY_URL"""
import os
import sys
import urllib.request

import boto3
from botocore.auth import SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials


def client(url):
    return boto3.client(
        "sqs",
        endpoint_url=url,
        region_name="us-east-1",
        aws_access_key_id=os.environ["AWS_ACCESS_KEY_ID"],
        aws_secret_access_key=os.environ["AWS_SECRET_ACCESS_KEY"],
    )


direct, lossy = client(sys.argv[1]), client(sys.argv[2])
queue = direct.create_queue(QueueName="boto3")["QueueUrl"]
# boto3 escapes the second one to 3 MiB of JSON.
bodies = ["one", "é" * (512 * 1024)]
for body in bodies:
    lossy.send_message(QueueUrl=queue, MessageBody=body)
messages = lossy.receive_message(QueueUrl=queue, MaxNumberOfMessages=10)["Messages"]
assert [message["Body"] for message in messages] == bodies

try:
    direct.get_queue_url(QueueName="missing")
    sys.exit("a missing queue has a URL")
except direct.exceptions.QueueDoesNotExist as error:
    assert error.response["Error"]["Code"] == "AWS.SimpleQueueService.NonExistentQueue"

request = AWSRequest("GET", queue, params={"Action": "SendMessage", "MessageBody": "a b+c*~/ü"})
credentials = Credentials(os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_SECRET_ACCESS_KEY"])
SigV4QueryAuth(credentials, "sqs", "us-east-1", expires=600).add_auth(request)
urllib.request.urlopen(request.url)
assert direct.receive_message(QueueUrl=queue)["Messages"][0]["Body"] == "a b+c*~/ü"
