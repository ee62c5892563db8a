// The list of GPUs that parts hold for themselves. A program without a card of its own can open all other lent GPUs.
// Its sandbox starts without the device files of held cards, and loses those of a card that is taken later. Files that
// the program has opened by then stay open. Any thread.
#ifndef NODE_SANDBOX_HELD_GPUS_H
#define NODE_SANDBOX_HELD_GPUS_H

#include <pthread.h>
#include <sys/types.h>

enum { HELD_GPUS_SIZE = 1024 };  // for 64 addresses

struct held_gpus {
    pthread_mutex_t mutex;
    char list[HELD_GPUS_SIZE];  // PCI addresses, as in sandbox_affinity.gpu
};

void held_gpus_set(struct held_gpus *held, const char *list);
void held_gpus_get(struct held_gpus *held, char list[HELD_GPUS_SIZE]);  // `held` may be NULL: the list is empty
// Disables the device files of the listed cards in the sandbox of this process, unless the system refuses.
void held_gpus_close(const char *list, pid_t process);

#endif
