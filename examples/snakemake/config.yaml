# A profile that runs each job of Snakemake 8 or later as a task of mycel (docs/cluster.md).
executor: cluster-generic
cluster-generic-submit-cmd: "mycel-submit"
cluster-generic-status-cmd: "mycel-status"
cluster-generic-cancel-cmd: "mycel-cancel"
cluster-generic-sidecar-cmd: "mycel-sidecar"
# Without this, Snakemake gives each job an amount by the size of its inputs. With 0 it gets the default of mycel.
default-resources: [mem_mb=0]
# A part can't write to your home folder, where the source cache lies.
shared-fs-usage: [persistence, input-output, software-deployment, sources, storage-local-copies]
jobs: 1000
seconds-between-status-checks: 2
latency-wait: 60
