"""The backend `mycel` of torch.distributed, and its rendezvous. Start with process_group.py.

    PyTorch -> process_group (queues a call) -> sums, moves (tensors to bytes) -> link -> libmycel -> the peer

The process group
    process_group   the methods that PyTorch calls, and the Work that they return
    order, workers  the order of a group's calls, and the threads that run them
    streams         the order between those threads and a GPU's streams
    sums, moves     the collectives that reduce, and those that only copy
    memory          tensors as bytes in the processor's memory

The connection
    link            a rank's group in the mesh, and its messages to single ranks
    collective      the binding of libmycel's collectives
    time_limit      the time limit for late ranks
    store           the rendezvous mycel://, and its torch.distributed.Store

Changes to PyTorch
    versions        the differences between its versions, and the private names that we need
    futures         callbacks that call collectives
    prefetch        FSDP2's overlap of gathers with computing

Only in a job's ranks (mycel/_ranks)
    rank            the process group that takes the place of the script's backend
    as_nccl         NCCL's ways of waiting, for scripts that have named it
    waits           reports of the time in collectives

For `mycel hw --test`
    stream_trial    a trial of the streams on this machine's GPU
"""
