"""Serves moto, with the rules of an account that it lacks. They are our reading of AWS's documents, and prove nothing about AWS.

Usage: server.py ADDRESS PORT. account.ts uses three more paths:
  /lab/rules      sets the `Rules` of account.ts
  /lab/instances  lists the instances
  /lab/ended      reports that a host is gone; until then, its instance is shutting down
"""
import copy
import itertools
import json
import logging
import sys
import time
import warnings

from moto.cloudformation.models import cloudformation_backends
from moto.core import DEFAULT_ACCOUNT_ID as ACCOUNT
from moto.core.utils import utcnow
from moto.ec2 import ec2_backends
from moto.ec2.exceptions import EC2ClientError
from moto.ec2.models import elastic_network_interfaces
from moto.ec2.models.instance_types import INSTANCE_TYPES
from moto.ec2.models.instances import Instance, StateReason
from moto.ec2.responses.instances import InstanceResponse
from moto.server import DomainDispatcherApplication, create_backend_app
from moto.servicequotas.models import ServiceQuotasBackend
from moto.ssm.models import Parameter, ssm_backends
from werkzeug import Request, Response
from werkzeug.serving import make_server

REGIONS = ["us-east-1", "us-west-2"]
IMAGE = "/aws/service/canonical/ubuntu/server/24.04/stable/current/amd64/hvm/ebs-gp3/ami-id"
FREE_TYPES = ["t3.micro", "t3.small"]

rules = {}
without_shutdown = set()
# For each new instance, how many more lists miss it.
unlisted = {}
# For each client token, its instance and the answer to its launch.
launches = {}
moto = DomainDispatcherApplication(create_backend_app)
run_instances, terminate_instances, terminate = InstanceResponse.run_instances, InstanceResponse.terminate_instances, Instance.terminate
describe_instances, start = InstanceResponse.describe_instances, Instance.start


def alive(regions=REGIONS):
    return [each for region in regions for each in ec2_backends[ACCOUNT][region].all_instances() if each.state != "terminated"]


def vcpus(kind):
    return INSTANCE_TYPES[kind]["VCpuInfo"]["DefaultVCpus"]


def checked_run_instances(call):
    token = call._get_param("ClientToken")
    if token in launches:
        instance, answer = launches[token]
        if instance.state == "terminated":
            raise EC2ClientError("IdempotentInstanceTerminated", "The client token you have provided is associated with a terminated instance.")
        return answer
    kind, others = call._get_param("InstanceType"), alive([call.region])
    if rules["plan"] == "FREE" and kind not in FREE_TYPES:
        raise EC2ClientError("InvalidParameterCombination", "The specified instance type is not eligible for Free Tier.")
    if vcpus(kind) + sum(vcpus(each.instance_type) for each in others) > rules["quota"]:
        raise EC2ClientError("VcpuLimitExceeded", f"The limit is {rules['quota']} vCPUs.")
    if call._get_param("PrivateIpAddress") in [each.nics[0].private_ip_address for each in others]:
        raise EC2ClientError("InvalidIPAddress.InUse", "The address is in use.")
    if call.ec2_backend.get_subnet(call._get_param("SubnetId")).availability_zone == rules["fullZone"]:
        raise EC2ClientError("InsufficientInstanceCapacity", "Insufficient capacity.")
    answer = run_instances(call)
    [instance] = [each for each in alive([call.region]) if each not in others]
    launches[token] = instance, answer
    unlisted[instance.id] = rules["missedLists"]
    fail_if_ruled(instance, end_termination)
    return answer


def checked_start(instance):
    before = start(instance)
    instance.launch_time = utcnow()
    fail_if_ruled(instance, Instance.stop)
    return before


def fail_if_ruled(instance, end):
    reason = rules["failingHosts"].get(describe(instance)["name"])
    if reason is not None:
        end(instance)
        instance.state_reason = StateReason(reason, reason.split(":")[0])


def lagging_describe_instances(call):
    time.sleep(rules["listMs"] / 1000)
    answer = describe_instances(call)
    answer.result["Reservations"] = [each for each in answer.result["Reservations"] if unlisted.get(each.instances[0].id, 0) <= 0]
    for each in unlisted:
        unlisted[each] -= 1
    return answer


def checked_terminate_instances(call):
    if call._get_param("SkipOsShutdown"):
        ids = call._get_param("InstanceIds")
        if any(INSTANCE_TYPES[each.instance_type].get("Hypervisor") == "xen" for each in alive() if each.id in ids):
            raise EC2ClientError("OperationNotPermitted", "SkipOsShutdown is not supported on Xen instance types")
        without_shutdown.update(ids)
    return terminate_instances(call)


def begin_termination(instance):
    before = copy.copy(instance._state)
    if before.name != "terminated":
        instance._state.name, instance._state.code = "shutting-down", 32
        instance.state_reason = StateReason("Client.UserInitiatedShutdown: User initiated shutdown", "Client.UserInitiatedShutdown")
    return before


def end_termination(instance):
    terminate(instance)
    instance.ec2_backend.get_subnet(instance.subnet_id).del_subnet_ip(instance.nics[0].private_ip_address)


def describe(instance):
    tags = {tag["key"]: tag["value"] for tag in instance.get_tags()}
    stacks = cloudformation_backends[ACCOUNT][instance.region_name].stacks.values()
    return {
        "id": instance.id,
        "name": tags.get("Name"),
        "state": instance.state,
        "address": instance.nics[0].private_ip_address,
        "publicAddress": instance.nics[0].public_ip,
        "publicKey": next((each.parameters.get("PublicKey") for each in stacks if each.name == tags.get("relevo-cluster")), None),
        "skipsShutdown": instance.id in without_shutdown,
    }


@Request.application
def serve(request):
    if request.headers.get("X-Amz-Target", "").endswith(".GetAccountPlanState"):
        return Response(json.dumps({"accountId": ACCOUNT, "accountPlanType": rules["plan"], "accountPlanStatus": "ACTIVE"}))
    if not request.path.startswith("/lab/"):
        return moto
    if request.path == "/lab/rules":
        rules.update(json.loads(request.data))
    if request.path == "/lab/ended":
        end_termination(next(each for each in alive() if each.id == json.loads(request.data)))
    return Response(json.dumps([describe(each) for each in alive()]))


# moto lacks Canonical's public parameter, so this points it to one of moto's images.
for region in REGIONS:
    image = next(ami for ami in ec2_backends[ACCOUNT][region].amis.values() if "ubuntu" in ami.name)
    ssm_backends[ACCOUNT][region]._parameters[IMAGE] = [Parameter(ACCOUNT, IMAGE, image.id, "String", None, None, None, 0, 1, "text")]
for name, description in INSTANCE_TYPES.items():
    description["FreeTierEligible"] = name in FREE_TYPES
numbers = itertools.count(1)
elastic_network_interfaces.random_public_ip = lambda: f"203.0.113.{next(numbers)}"
ServiceQuotasBackend.get_service_quota = lambda *_, **__: {"Value": rules["quota"]}
InstanceResponse.run_instances = checked_run_instances
InstanceResponse.terminate_instances = checked_terminate_instances
InstanceResponse.describe_instances = lagging_describe_instances
Instance.start = checked_start
Instance.terminate = begin_termination
Instance.cpu_options = property(lambda instance: {"CoreCount": vcpus(instance.instance_type), "ThreadsPerCore": 1})

logging.disable(logging.WARNING)
warnings.filterwarnings("ignore", "Tried to parse AWS::EC2::KeyPair")
# It has one thread, so the lab never sees half of a call.
server = make_server(sys.argv[1], int(sys.argv[2]), serve)
print("listening", flush=True)
server.serve_forever()
