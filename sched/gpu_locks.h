// Locks that show a peer's bookings of GPUs to all other peers of its host, whatever their mesh or Unix user.
//
// A booking is a read lock on one byte of the folder /dev (F_OFD_SETLK), at an offset that stands for the GPU and the
// kind of booking. Every user may take it, no file is made, and Linux releases it when the process ends. Several peers
// can hold it at once, so a GPU that two of them had to share stays booked until both are done. A sandbox shows the
// host's /sys, but has its own /dev, so its programs can't book. Neither can peers in different containers see each
// other's bookings. A further lock shows the turn of the first job that waits for the GPU, by its offset. One thread.
#ifndef SCHED_GPU_LOCKS_H
#define SCHED_GPU_LOCKS_H

#include "sched/gpu_choice.h"

#define SCHED_GPU_LOCKS_FOLDER "/dev"

// It starts zeroed, without GPUs.
struct sched_gpu_locks {
    int folder;  // open while there are GPUs; -1: it can't be opened, and no peer sees another's bookings
    uint32_t count;
    struct sched_gpu_lock {
        int64_t offset;
        enum sched_booking own;
        enum sched_booking other;  // the strongest of the other peers, at the last look
        uint64_t own_turn_ms;      // 0: no job waits
    } gpu[SCHED_MAX_DEVICES];
};

// Adds the next GPU. All peers must give it the same `address`, but for the letters' case.
void sched_gpu_locks_add(struct sched_gpu_locks *l, const char *folder, const char *address);
// Gives a GPU the address that was unknown when it was added. It loses its booking and its turn.
void sched_gpu_locks_rename(struct sched_gpu_locks *l, uint32_t gpu, const char *address);
void sched_gpu_locks_close(struct sched_gpu_locks *l);
void sched_gpu_locks_look(struct sched_gpu_locks *l);
void sched_gpu_locks_set(struct sched_gpu_locks *l, uint32_t gpu, enum sched_booking booking);
// Books a set of GPUs that was chosen by the last look. False, and nothing is booked: another peer has booked one of
// them since, so look and choose again. Of two peers that try at the same time, at least one gets false.
bool sched_gpu_locks_try(struct sched_gpu_locks *l, uint64_t gpus, enum sched_booking booking);
// Turns are times, as in sched/job_queue.h; 0: no job waits.
void sched_gpu_locks_set_turn(struct sched_gpu_locks *l, uint32_t gpu, uint64_t turn_ms);
uint64_t sched_gpu_locks_other_turn(const struct sched_gpu_locks *l, uint32_t gpu);  // the other peers' earliest

#endif
