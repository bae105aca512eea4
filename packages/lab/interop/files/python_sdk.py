"""boto3 against a member, with endpoint and credentials in the environment."""
import base64
import io
import os
import urllib.parse
import urllib.request
import zlib

import boto3
from awscrt import auth, http, s3 as crt
from botocore.config import Config

resource = boto3.resource(
    "s3",
    endpoint_url=os.environ["AWS_ENDPOINT_URL"],
    region_name="us-east-1",
    config=Config(signature_version="s3v4"),
)
s3 = resource.meta.client
bucket = resource.create_bucket(Bucket="python")
B = {"Bucket": bucket.name}
DATA = os.urandom(17 * 1024 * 1024)


def transfers_in_parallel():
    crc = base64.b64encode(zlib.crc32(DATA).to_bytes(4, "big")).decode()
    bucket.upload_fileobj(io.BytesIO(DATA), "large", ExtraArgs={"ChecksumCRC32": crc})
    facts = s3.get_object_attributes(**B, Key="large", ObjectAttributes=["Checksum", "ObjectParts"])
    assert facts["Checksum"] == {"ChecksumCRC32": crc, "ChecksumType": "FULL_OBJECT"}, facts
    assert facts["ObjectParts"]["TotalPartsCount"] == 3, facts
    bucket.copy({**B, "Key": "large"}, "copy")
    received = io.BytesIO()
    bucket.download_fileobj("copy", received)
    assert received.getvalue() == DATA


def downloads_with_crt():
    """It asks for a range first, and knows an empty object by the elements of the error."""
    keys = auth.AwsCredentialsProvider.new_environment()
    client = crt.S3Client(
        region="us-east-1",
        tls_mode=crt.S3RequestTlsMode.DISABLED,
        signing_config=crt.create_default_s3_signing_config(region="us-east-1", credential_provider=keys),
    )
    host = urllib.parse.urlparse(os.environ["AWS_ENDPOINT_URL"]).netloc
    bucket.put_object(Key="empty", Body=b"")
    for key, data in [("empty", b""), ("large", DATA)]:
        chunks = []
        client.make_request(
            type=crt.S3RequestType.GET_OBJECT,
            request=http.HttpRequest("GET", f"/{bucket.name}/{key}", http.HttpHeaders([("Host", host)])),
            on_body=lambda chunk, **_: chunks.append(chunk),
        ).finished_future.result()
        assert b"".join(chunks) == data


def lists_odd_keys():
    keys = ["odd/ a+b%20", "odd/../up", "odd//", "odd/c\x01\n", "odd/ü😀"]
    for key in keys:
        bucket.put_object(Key=key, Body=b"")
    for name in ["list_objects", "list_objects_v2"]:
        pages = s3.get_paginator(name).paginate(**B, Prefix="odd/", PaginationConfig={"PageSize": 2})
        assert list(pages.search("Contents[].Key")) == keys
    for key in keys:
        bucket.Object(key).delete()


def reads_settings_back():
    cors = [{"AllowedMethods": ["GET", "PUT"], "AllowedOrigins": ["*"], "MaxAgeSeconds": 60}]
    bucket.Cors().put(CORSConfiguration={"CORSRules": cors})
    assert bucket.Cors().cors_rules == cors
    rules = [{"ID": "old", "Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 9}}]
    bucket.LifecycleConfiguration().put(LifecycleConfiguration={"Rules": rules})
    assert bucket.LifecycleConfiguration().rules == rules
    tags = [{"Key": "a b", "Value": "c+ü"}]
    bucket.Tagging().put(Tagging={"TagSet": tags})
    s3.put_object_tagging(**B, Key="large", Tagging={"TagSet": tags})
    assert bucket.Tagging().tag_set == s3.get_object_tagging(**B, Key="large")["TagSet"] == tags
    assert bucket.Acl().grants[0]["Grantee"]["Type"] == "CanonicalUser"


def keeps_versions():
    bucket.Versioning().enable()
    ids = [s3.put_object(**B, Key="note", Body=str(n))["VersionId"] for n in range(5)]
    assert s3.delete_object(**B, Key="note")["DeleteMarker"]
    link = s3.generate_presigned_url("get_object", {**B, "Key": "note", "VersionId": ids[1]})
    assert urllib.request.urlopen(link).read() == b"1"
    # Each page begins behind a version that has just been deleted.
    bucket.object_versions.page_size(2).delete()


transfers_in_parallel()
downloads_with_crt()
lists_odd_keys()
reads_settings_back()
keeps_versions()
bucket.delete()
