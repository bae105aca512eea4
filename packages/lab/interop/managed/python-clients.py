"""`python-clients.py CLIENT [VARIABLE]`: see clients.ts. The variable holds a database URL."""
import asyncio
import sys
from os import _exit, environ

if "DOTENV" in environ:
    from dotenv import load_dotenv

    load_dotenv(environ["DOTENV"])

SPACE, WORD = environ["SPACE"], environ["WORD"]
INSERT = f"insert into {SPACE} values ('{WORD}') returning word"
sys.tracebacklimit = 0


def aws(service):
    import boto3
    from botocore import UNSIGNED, config

    if "AWS_SECRET_ACCESS_KEY" in environ:
        return boto3.client(service)
    # Without a key boto3 would send nothing, and the server would not be tested.
    return boto3.client(service, config=config.Config(signature_version=UNSIGNED, retries={"max_attempts": 0}))


def s3():
    client = aws("s3")
    client.put_object(Bucket=SPACE, Key=WORD, Body=WORD)
    return client.get_object(Bucket=SPACE, Key=WORD)["Body"].read()


def sqs():
    client = aws("sqs")
    url = client.create_queue(QueueName=f"{SPACE}--{WORD}")["QueueUrl"]
    client.send_message(QueueUrl=url, MessageBody=WORD)
    return client.receive_message(QueueUrl=url, WaitTimeSeconds=10)["Messages"][0]["Body"]


def sns():
    client = aws("sns")
    topic = client.create_topic(Name=f"{SPACE}--{WORD}")["TopicArn"]
    client.publish(TopicArn=topic, Message=WORD)
    return topic


def psycopg(url=""):
    from psycopg import connect

    return connect(url, autocommit=True).execute(INSERT).fetchone()


def psycopg2(url=""):
    from psycopg2 import connect

    with connect(url) as connection, connection.cursor() as cursor:
        cursor.execute(INSERT)
        return cursor.fetchone()


async def asyncpg(url=None):
    from asyncpg import connect

    return await (await connect(url)).fetchval(INSERT)


def sqlalchemy(url="postgresql://"):
    from sqlalchemy import create_engine, text

    with create_engine(url).begin() as connection:
        return connection.scalar(text(INSERT))


async def sqlalchemy_asyncpg():
    from sqlalchemy import text
    from sqlalchemy.ext.asyncio import create_async_engine

    async with create_async_engine("postgresql+asyncpg://").begin() as connection:
        return await connection.scalar(text(INSERT))


def celery():
    from pathlib import Path

    page = (Path(__file__).parents[4] / "docs/use/connect.md").read_text()
    manual = {}
    exec(page.split("```python")[1].split("```")[0], manual)
    app = manual["app"]
    app.conf.update(task_default_queue=WORD, worker_redirect_stdouts=False)

    @app.task
    def finish(word):
        print(word, flush=True)
        _exit(0)

    finish.delay(WORD)
    app.worker_main(["--quiet", "worker", "--pool=solo"])


def kazoo():
    from kazoo.client import KazooClient
    from kazoo.security import CREATOR_ALL_ACL

    authority, password = environ.get("SYNOD_CACERT"), environ.get("SYNOD_PASSWORD")
    login = [("digest", f"{environ['SYNOD_USER']}:{password}")] if password else []
    client = KazooClient(environ["ZOOKEEPER_HOSTS"], use_ssl=bool(authority), ca=authority, auth_data=login)
    client.start(10)
    # The root's access list allows this to everybody who is let in.
    client.get_children("/")
    return client.get(client.create(f"/{SPACE}/{WORD}", WORD.encode(), CREATOR_ALL_ACL, makepath=True))[0]


result = globals()[sys.argv[1]](*(environ[name] for name in sys.argv[2:]))
print(asyncio.run(result) if asyncio.iscoroutine(result) else result)
