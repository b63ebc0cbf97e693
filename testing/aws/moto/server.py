"""Serves moto on the port in the argument. moto lacks Canonical's public parameter, so this points it to one of moto's images."""
import sys
import threading

from moto.core import DEFAULT_ACCOUNT_ID
from moto.ec2 import ec2_backends
from moto.server import ThreadedMotoServer
from moto.ssm.models import Parameter, ssm_backends

NAME = "/aws/service/canonical/ubuntu/server/24.04/stable/current/amd64/hvm/ebs-gp3/ami-id"

image = next(ami for ami in ec2_backends[DEFAULT_ACCOUNT_ID]["us-east-1"].amis.values() if "ubuntu" in ami.name)
parameter = Parameter(DEFAULT_ACCOUNT_ID, NAME, image.id, "String", None, None, None, 0, 1, "text")
ssm_backends[DEFAULT_ACCOUNT_ID]["us-east-1"]._parameters[NAME] = [parameter]
ThreadedMotoServer("127.0.0.1", int(sys.argv[1]), verbose=False).start()
print("listening", flush=True)
threading.Event().wait()
