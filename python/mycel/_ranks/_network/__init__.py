"""Jobs with `--per`: their hosts share a private network, and their programs run without our hooks (docs/network.md).

Packets never pass through this package (node/job/network/job_network.h). It gives programs what they expect of a
cluster beside packets: names, variables, a hostfile and an `ssh`.

    the attempt --join_network--> each agent: /etc/hosts, the variables, and for --per job the server of `ssh`
                --start_command--> the first agent, for --per job
                --start_each-----> each agent, for --per host and --per gpu
                --traffic--------> each agent, every few seconds
                --distrust-------> each agent, if the command of --per job has failed

Invariants
  1. No process starts before all hosts have joined, so none finds another's name or `ssh` missing.
  2. The first failure ends the attempt, and gives it its status.
  3. `ssh` crosses the job's network, and never a line. No agent can make the attempt run anything.

    _layout     the hosts' names and addresses, and all variables and files that follow from them
    _attempt    the attempt, on the starter
    _traffic    the bytes of each pair of hosts, for `mycel top`
    _service    an agent's handlers
    _ssh        the stand-in for ssh, and its server
"""
