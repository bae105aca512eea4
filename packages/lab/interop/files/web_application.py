"""boto3 and django-storages as a web application uses them: with an endpoint and credentials, and no other setting."""
import json

import boto3
import django.conf
import requests
from botocore.config import Config
from django.core.files.base import ContentFile
from storages.backends.s3 import S3Storage

django.conf.settings.configure()
s3 = boto3.client("s3")
B = {"Bucket": "webapp"}
s3.create_bucket(**B)
ODD = "a b+ü/(1)~%41&=?.txt"


def links():
    put = s3.generate_presigned_url("put_object", {**B, "Key": ODD, "ContentType": "text/csv", "Metadata": {"by": "me"}})
    assert "AWSAccessKeyId=" in put, put
    requests.put(put, data=b"one", headers={"content-type": "text/csv"}).raise_for_status()
    name = 'attachment; filename="ü & b+c.csv"'
    got = requests.get(s3.generate_presigned_url("get_object", {**B, "Key": ODD, "ResponseContentDisposition": name}))
    assert (got.content, got.headers["x-amz-meta-by"]) == (b"one", "me"), got.text
    assert got.headers["content-disposition"].encode("latin1").decode() == name
    upload = {**B, "Key": "parts", "UploadId": s3.create_multipart_upload(**B, Key="parts")["UploadId"]}
    part = requests.put(s3.generate_presigned_url("upload_part", {**upload, "PartNumber": 1}), data=b"two")
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part.headers["etag"]}]})
    assert requests.delete(s3.generate_presigned_url("delete_object", {**B, "Key": "parts"})).status_code == 204


def forms():
    for client in [s3, boto3.client("s3", config=Config(signature_version="s3v4"))]:
        form = client.generate_presigned_post(**B, Key="up/${filename}", Conditions=[["content-length-range", 1, 9]])

        def send(data, **changes):
            return requests.post(form["url"], data={**form["fields"], **changes}, files={"file": ("ü.txt", data)})

        assert send(b"small").status_code == 204
        assert "EntityTooLarge" in send(bytes(20_000_000)).text
        assert "SignatureDoesNotMatch" in send(b"small", policy="e30=").text
        assert s3.get_object(**B, Key="up/ü.txt")["Body"].read() == b"small"


def django_storages():
    private = S3Storage(bucket_name=B["Bucket"], location="private")
    name = private.save("a ü.txt", ContentFile(b"private"))
    assert requests.get(private.url(name)).content == b"private"
    assert requests.get(private.url(name).split("?")[0]).status_code == 403
    public = S3Storage(bucket_name=B["Bucket"], location="static", default_acl="public-read", querystring_auth=False)
    for data in [b"body {}", bytes(9_000_000)]:
        got = requests.get(public.url(public.save("site.css", ContentFile(data))))
        assert (got.content, got.headers["content-type"]) == (data, "text/css")
    assert public.listdir("") == ([], ["site.css"])


def policy():
    statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::webapp/up/*"}
    s3.put_bucket_policy(**B, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    assert s3.get_bucket_policy_status(**B)["PolicyStatus"]["IsPublic"]
    url = f"{s3.meta.endpoint_url}/webapp/up/ü.txt"
    assert requests.get(url).content == b"small"
    s3.put_public_access_block(**B, PublicAccessBlockConfiguration={"RestrictPublicBuckets": True})
    assert s3.get_public_access_block(**B)["PublicAccessBlockConfiguration"]["RestrictPublicBuckets"]
    assert requests.get(url).status_code == 403


def events():
    sqs, sns = boto3.client("sqs"), boto3.client("sns")
    urls = [sqs.create_queue(QueueName=name)["QueueUrl"] for name in ["direct", "subscribed"]]
    arns = [sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"] for url in urls]
    topic = sns.create_topic(Name="uploads")["TopicArn"]
    sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=arns[1])
    rule = {"Events": ["s3:ObjectCreated:*"], "Filter": {"Key": {"FilterRules": [{"Name": "Suffix", "Value": ".jpg"}]}}}
    rules = {
        "QueueConfigurations": [{"Id": "one", "QueueArn": arns[0], **rule}],
        "TopicConfigurations": [{"Id": "two", "TopicArn": topic, **rule}],
    }
    s3.put_bucket_notification_configuration(**B, NotificationConfiguration=rules)
    assert rules.items() <= s3.get_bucket_notification_configuration(**B).items()
    s3.put_object(**B, Key="other.txt", Body=b"")
    form = s3.generate_presigned_post(**B, Key="red flower.jpg")
    requests.post(form["url"], data=form["fields"], files={"file": b"jpg"}).raise_for_status()
    direct, wrapped = [json.loads(sqs.receive_message(QueueUrl=url, WaitTimeSeconds=20)["Messages"][0]["Body"]) for url in urls]
    for [record] in [direct["Records"], json.loads(wrapped["Message"])["Records"]]:
        assert (record["eventName"], record["s3"]["object"]["key"]) == ("ObjectCreated:Post", "red+flower.jpg"), record


links()
forms()
django_storages()
policy()
events()
