# What all hosts of a Relevo cluster share: a key, a security group, and the description of an instance.
#
# The instances are not part of the stack. `npm run aws -- up` launches them from the launch template below.
# So no update or rollback of the stack can replace a node, and a terminated instance stays terminated. See docs/ec2.md.
AWSTemplateFormatVersion: '2010-09-09'
Description: The key, the security group and the launch template of a Relevo cluster

Parameters:
  PublicKey:
    Type: String
    Description: The public ssh key of the user ubuntu, as in id_ed25519.pub
  SshFrom:
    Type: String
    Description: The addresses that may use ssh, such as 203.0.113.7/32
    AllowedPattern: '(\d{1,3}\.){3}\d{1,3}/\d{1,2}'
  AppGroup:
    Type: String
    Description: The id of a security group that may reach the proxies, or nothing
    Default: ''
  NodeAppGroup:
    Type: String
    Description: The id of a security group that may reach the nodes, or nothing
    Default: ''
  Image:
    Type: AWS::SSM::Parameter::Value<AWS::EC2::Image::Id>
    Description: The public parameter that names the newest image of Ubuntu 24.04
    Default: /aws/service/canonical/ubuntu/server/24.04/stable/current/amd64/hvm/ebs-gp3/ami-id

Conditions:
  HasApp: !Not [!Equals [!Ref AppGroup, '']]
  HasNodeApp: !Not [!Equals [!Ref NodeAppGroup, '']]

Resources:
  Key:
    Type: AWS::EC2::KeyPair
    Properties:
      # A key that was made by hand may have the plain name.
      KeyName: !Sub '${AWS::StackName}-stack'
      PublicKeyMaterial: !Ref PublicKey

  # Without a VpcId, it belongs to the default VPC.
  Group:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: The hosts of a Relevo cluster

  Ssh:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      GroupId: !GetAtt Group.GroupId
      CidrIp: !Ref SshFrom
      IpProtocol: tcp
      FromPort: 22
      ToPort: 22
  ClientToProxy:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      GroupId: !GetAtt Group.GroupId
      SourceSecurityGroupId: !GetAtt Group.GroupId
      IpProtocol: tcp
      FromPort: 2379
      ToPort: 2379
  AppToProxy:
    Type: AWS::EC2::SecurityGroupIngress
    Condition: HasApp
    Properties:
      GroupId: !GetAtt Group.GroupId
      SourceSecurityGroupId: !Ref AppGroup
      IpProtocol: tcp
      FromPort: 2379
      ToPort: 2379
  # The library turns to the nodes while no proxy answers.
  AppToNodes:
    Type: AWS::EC2::SecurityGroupIngress
    Condition: HasNodeApp
    Properties:
      GroupId: !GetAtt Group.GroupId
      SourceSecurityGroupId: !Ref NodeAppGroup
      IpProtocol: tcp
      FromPort: 6787
      ToPort: 6787
  ProxyToNodes:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      GroupId: !GetAtt Group.GroupId
      SourceSecurityGroupId: !GetAtt Group.GroupId
      IpProtocol: tcp
      FromPort: 6787
      ToPort: 6787
  NodeToNode:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      GroupId: !GetAtt Group.GroupId
      SourceSecurityGroupId: !GetAtt Group.GroupId
      IpProtocol: tcp
      FromPort: 16787
      ToPort: 16787

  Host:
    Type: AWS::EC2::LaunchTemplate
    Properties:
      LaunchTemplateName: !Ref AWS::StackName
      LaunchTemplateData:
        ImageId: !Ref Image
        KeyName: !Ref Key
        SecurityGroupIds: [!GetAtt Group.GroupId]
        MetadataOptions: { HttpTokens: required }
        BlockDeviceMappings:
          # Each write is a sync. gp3 allows 3,000 operations a second, and gp2 of this size only 100.
          - DeviceName: /dev/sda1
            Ebs: { VolumeType: gp3, VolumeSize: 8, Encrypted: true, DeleteOnTermination: true }
