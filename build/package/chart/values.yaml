image:
  repository: ""  # where you pushed the image of `./zig.sh build image`
  tag: ""         # the chart's appVersion
  pullSecrets: []

# The Secret whose key mycel.cluster is the cluster file; the release's name if empty. The file's seed is the release's name, too.
secret: ""

# Lets the pods run tasks. Their sandbox needs user namespaces and a /proc without masks, which the Pod Security
# Standards "restricted" and "baseline" forbid. Without it the pods train and serve models, and meet "restricted".
sandbox: false

# Keys of mycel.conf for all pods, such as `disk: 50GB`. They take precedence over the cluster file's.
settings: {}

# Lasting members: a StatefulSet whose volumes keep the models.
members:
  replicas: 3
  storage: 20Gi
  storageClass: ""
  gpus: 0                      # for each pod
  gpuResource: nvidia.com/gpu  # the device plugin's resource, or amd.com/gpu
  groups: []                   # for AMD's GPUs: the numbers of the nodes' groups render and video
  runtimeClass: ""
  resources:
    requests: {cpu: "1", memory: 2Gi}
    limits: {memory: 4Gi}
  nodeSelector: {}
  tolerations: []

# Ephemeral members: a Deployment without volumes.
workers:
  replicas: 0
  secret: ""  # a Secret with the file of `cluster new --ephemeral`; the members' if empty
  gpus: 0
  gpuResource: nvidia.com/gpu
  groups: []
  runtimeClass: ""
  resources:
    requests: {cpu: "1", memory: 2Gi}
    limits: {memory: 4Gi}
  nodeSelector: {}
  tolerations: []
