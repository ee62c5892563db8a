"""Batch scripts: the part of Slurm that a script with #SBATCH lines finds in its job. tools/job reads those lines.

    _script     in the command: the script's description for the agents, and its output files
    _service    in an agent: Slurm's variables, and a folder of stand-ins for its programs
    _programs   the script's start, and the stand-ins for `module`, `scontrol`, `sbatch` and the like
    _srun       the stand-in for `srun`

    command --provide_batch--> each agent          before the script starts
    a stand-in --raised--> its agent --> command   ends the job

Invariant: a stand-in does what Slurm's program would do, or it ends the job. It never just fails, since most scripts
go on after a failure, and end well.
"""
