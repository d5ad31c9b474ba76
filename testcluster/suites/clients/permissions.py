"""permissions.py ADDRESS runs rclone, s3cmd, mc and the AWS CLI with each policy and role that the manual shows.

Work that a key may do must succeed, whichever requests the client sends before it, and all other work must fail. It needs
"ringbin" on PATH, with the operator's environment, and skips the clients that are not installed.
"""
import concurrent.futures
import json
import os
import shutil
import subprocess
import sys

ADDRESS = sys.argv[1]
URL, ARN = "http://" + ADDRESS, "arn:aws:s3:::"

# Each command gets a bucket, and uses the names in/small, in/large, and those that begin with in/CLIENT.
CLIENTS = {
    "rclone": {
        "list": "rclone lsf rb:{b}/in", "get": "rclone copyto rb:{b}/in/small {t}", "put": "rclone copyto small rb:{b}/in/{c}/new",
        "copy": "rclone copyto rb:{b}/in/small rb:{b}/in/{c}/copy", "delete": "rclone purge rb:{b}/in/old-{c}",
    },
    "s3cmd": {
        "list": "s3cmd ls s3://{b}/in/", "get": "s3cmd get s3://{b}/in/small {t}", "put": "s3cmd put small s3://{b}/in/{c}/new",
        "copy": "s3cmd cp s3://{b}/in/small s3://{b}/in/{c}/copy", "delete": "s3cmd del s3://{b}/in/old-{c}/a",
    },
    "mc": {
        "list": "mc ls rb/{b}/in/", "get": "mc cp rb/{b}/in/small {t}", "put": "mc cp small rb/{b}/in/{c}/new",
        "copy": "mc cp rb/{b}/in/small rb/{b}/in/{c}/copy", "delete": "mc rm rb/{b}/in/old-{c}/a",
    },
    "aws": {
        "list": "aws s3 ls s3://{b}/in/", "get": "aws s3 cp s3://{b}/in/small {t}", "put": "aws s3 cp small s3://{b}/in/{c}/new",
        "copy": "aws s3 cp s3://{b}/in/large s3://{b}/in/{c}/copy", "delete": "aws s3 rm s3://{b}/in/old-{c}/a",
    },
}
ALL, KEEPING, READING = "list get put copy delete", "list get put copy", "list get"


def ringbin(*args):
    return subprocess.run(["ringbin", *args], check=True, stdout=subprocess.PIPE, text=True).stdout


def new_account(name):
    return json.loads(ringbin("account", "create", "--email", name + "@permissions.example", "--output", "json"))["id"]


def new_key(account, *flags):
    return ringbin("key", "create", "--account", account, "--api", "s3", "--name", "suite", *flags).split()


def policy_file(name, *statements):
    with open(name + ".json", "w") as f:
        json.dump({"Version": "2012-10-17", "Statement": list(statements)}, f)
    return f.name


def statement(effect, actions, resource, **more):
    return {"Effect": effect, "Action": ["s3:" + a for a in actions.split()], "Resource": ARN + resource, **more}


def run(command, key):
    id, secret = key
    config = "s3cfg-" + id
    if not os.path.exists(config):
        with open(config, "w") as f:
            f.write("[default]\nhost_base=%s\nhost_bucket=%s\nuse_https=False\naccess_key=%s\nsecret_key=%s\n" % (ADDRESS, ADDRESS, id, secret))
    rclone = {"TYPE": "s3", "PROVIDER": "Minio", "ACCESS_KEY_ID": id, "SECRET_ACCESS_KEY": secret, "ENDPOINT": URL}
    env = {
        **os.environ, **{"RCLONE_CONFIG_RB_" + name: value for name, value in rclone.items()}, "RCLONE_RETRIES": "1", "HOME": os.getcwd(),
        "S3CMD_CONFIG": config, "MC_HOST_rb": "http://%s:%s@%s" % (id, secret, ADDRESS), "AWS_ENDPOINT_URL": URL,
        "AWS_ACCESS_KEY_ID": id, "AWS_SECRET_ACCESS_KEY": secret, "AWS_DEFAULT_REGION": "us-east-1", "AWS_EC2_METADATA_DISABLED": "true",
    }
    done = subprocess.run(command.split(), env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return done.returncode == 0 and "ERROR" not in done.stdout, done.stdout.strip()


class Team:
    """An owner and a colleague. Each method returns a key for a bucket, and the work that it may do."""

    def __init__(self):
        self.owner, self.colleague = new_account("owner"), new_account("colleague")
        self.owners_key, self.colleagues_key = new_key(self.owner), new_key(self.colleague)

    def reader(self, bucket):
        ringbin("bucket", "share", bucket, "--read", self.colleague)
        return self.colleagues_key, READING

    def writer(self, bucket):
        ringbin("bucket", "share", bucket, "--write", self.colleague)
        return self.colleagues_key, ALL

    def guest(self, bucket):
        who = {"AWS": self.colleague}
        ringbin("bucket", "policy", bucket, "--set", policy_file(
            bucket, statement("Allow", "GetObject PutObject DeleteObject", bucket + "/in/*", Principal=who),
            statement("Allow", "ListBucket", bucket, Principal=who, Condition={"StringLike": {"s3:prefix": "in/*"}})))
        return self.colleagues_key, ALL

    def application(self, bucket):
        statements = statement("Allow", "GetObject GetObjectTagging PutObject", bucket + "/*"), statement("Allow", "ListBucket", bucket)
        return new_key(self.owner, "--policy", policy_file(bucket, *statements)), KEEPING

    def protected(self, bucket):
        deny = policy_file(bucket, statement("Deny", "DeleteObjectVersion", bucket + "/*"))
        return new_key(self.owner, "--scopes", "read,write", "--policy", deny), ALL

    def network(self, bucket):
        elsewhere = {"NotIpAddress": {"aws:SourceIp": "127.0.0.0/8"}}
        ringbin("bucket", "policy", bucket, "--set", policy_file(bucket, statement("Deny", "*", bucket + "*", Principal="*", Condition=elsewhere)))
        return self.owners_key, ALL

    def folder(self, bucket):
        return new_key(self.owner, "--bucket", bucket + "/in/"), ALL

    def read(self, _):
        return new_key(self.owner, "--scopes", "read"), READING

    def append(self, _):
        return new_key(self.owner, "--scopes", "append"), KEEPING


def try_role(team, role, clients):
    """Returns whether each piece of work had the right outcome."""
    bucket, outcomes = "of-" + role.__name__, []
    filled, said = run("rclone copy files rb:%s/in" % bucket, team.owners_key)
    assert filled, said
    key, allowed = role(team, bucket)
    for client in clients:
        for work, command in CLIENTS[client].items():
            succeeded, said = run(command.format(b=bucket, c=client, t=bucket + "." + client), key)
            outcomes.append(succeeded == (work in allowed))
            if not outcomes[-1]:
                print("%s, %s: %s %s: %s" % (role.__name__, client, work, "succeeds" if succeeded else "fails", said[-400:]))
    return outcomes


def main():
    clients = [name for name in CLIENTS if shutil.which(name)]
    for name, size in {"small": 100, "files/small": 100, "files/large": 9 << 20, **{"files/old-%s/a" % c: 100 for c in clients}}.items():
        os.makedirs(os.path.dirname(name) or ".", exist_ok=True)
        with open(name, "wb") as f:
            f.write(os.urandom(size))

    team = Team()
    roles = Team.reader, Team.writer, Team.guest, Team.application, Team.protected, Team.network, Team.folder, Team.read, Team.append
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        outcomes = sum(pool.map(lambda role: try_role(team, role, clients), roles), [])
    print("permissions with %s: %d of %d commands had the right outcome" % (", ".join(clients), sum(outcomes), len(outcomes)))
    sys.exit(not all(outcomes))


main()
