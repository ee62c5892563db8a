#include "node/job/mount/fuse/revoker.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "node/job/mount/memory.h"

// It lasts as long as its process.
struct folder_revoker {
    void (*revoke)(const struct folder_revocation *r);
    int finished;  // an eventfd
    pthread_mutex_t mutex;
    pthread_cond_t has_work;
    struct writer queue;  // of revocations
};

static struct writer take_queue(struct folder_revoker *r)
{
    pthread_mutex_lock(&r->mutex);
    while (!r->queue.size) pthread_cond_wait(&r->has_work, &r->mutex);
    const struct writer taken = r->queue;
    r->queue = (struct writer){0};
    pthread_mutex_unlock(&r->mutex);
    return taken;
}

__attribute__((noreturn)) static void *run(void *context)
{
    struct folder_revoker *r = context;
    for (;;) {
        const struct writer taken = take_queue(r);
        const struct folder_revocation *list = (const void *)taken.data;
        const size_t count = taken.size / sizeof *list;
        for (size_t i = 0; i < count; i++) r->revoke(&list[i]);
        free(taken.data);
        (void)eventfd_write(r->finished, count);
    }
}

struct folder_revoker *folder_revoker_start(void (*revoke)(const struct folder_revocation *r))
{
    pthread_t thread;
    const int finished = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (finished < 0) return NULL;
    struct folder_revoker *r = folder_allocate(sizeof *r);
    *r = (struct folder_revoker){.revoke = revoke,
                                 .finished = finished,
                                 .mutex = PTHREAD_MUTEX_INITIALIZER,
                                 .has_work = PTHREAD_COND_INITIALIZER};
    const int error = pthread_create(&thread, NULL, run, r);
    if (!error) {
        pthread_detach(thread);
        return r;
    }
    close(finished);
    free(r);
    errno = error;
    return NULL;
}

void folder_revoker_add(struct folder_revoker *r, const struct folder_revocation *revocation)
{
    pthread_mutex_lock(&r->mutex);
    folder_append(&r->queue, revocation, sizeof *revocation);
    pthread_cond_signal(&r->has_work);
    pthread_mutex_unlock(&r->mutex);
}

int folder_revoker_descriptor(const struct folder_revoker *r)
{
    return r->finished;
}

uint64_t folder_revoker_collect(struct folder_revoker *r)
{
    eventfd_t count;
    return eventfd_read(r->finished, &count) ? 0 : count;
}
