#include "node/sandbox/held_gpus.h"

#include <stdio.h>

#include "node/sandbox/gpu_nodes.h"
#include "node/sandbox/mounts.h"

void held_gpus_set(struct held_gpus *held, const char *list)
{
    pthread_mutex_lock(&held->mutex);
    snprintf(held->list, sizeof held->list, "%s", list);
    pthread_mutex_unlock(&held->mutex);
}

void held_gpus_get(struct held_gpus *held, char list[HELD_GPUS_SIZE])
{
    list[0] = 0;
    if (!held) return;
    pthread_mutex_lock(&held->mutex);
    snprintf(list, HELD_GPUS_SIZE, "%s", held->list);
    pthread_mutex_unlock(&held->mutex);
}

void held_gpus_close(const char *list, pid_t process)
{
    char names[GPU_NODES_MAX][GPU_NODE_SIZE];
    const char *closed[GPU_NODES_MAX + 1] = {NULL};
    const size_t count = gpu_nodes_find("/dev", names), open = gpu_nodes_without_card("", list, names, count);
    for (size_t i = open; i < count; i++) closed[i - open] = names[i];
    if (open < count) mounts_disable_devices(process, closed);
}
