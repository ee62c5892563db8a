#include "client/compile_note.h"

#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

enum {
    SILENCE_MS = 2000,
    CACHED_MS = 100,  // a kernel that comes from the cache takes a tenth of this
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static uint32_t open_notes;
static int64_t waited_ms, counted_until_ms;  // time in which any note was open

// Returns the time.
static int64_t count_waiting(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    const int64_t now_ms = (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
    if (open_notes) waited_ms += now_ms - counted_until_ms;
    return counted_until_ms = now_ms;
}

static void *await_compiler(void *context)
{
    struct compile_note *n = context;
    pthread_mutex_lock(&lock);
    const int64_t now_ms = count_waiting(), due_ms = now_ms + MAX(SILENCE_MS - waited_ms, CACHED_MS);
    const struct timespec due = {due_ms / 1000, due_ms % 1000 * 1000000};
    open_notes++;
    while (!n->has_ended && !pthread_cond_timedwait(&n->ended, &lock, &due)) continue;
    if (!n->has_ended) {
        pthread_mutex_unlock(&lock);
        dprintf(STDERR_FILENO, "mycel: compiling %s; later runs take it from the cache\n", n->subject);
        pthread_mutex_lock(&lock);
    }
    while (!n->has_ended) pthread_cond_wait(&n->ended, &lock);
    (void)count_waiting();
    open_notes--;
    pthread_mutex_unlock(&lock);
    return NULL;
}

void compile_note_begin(struct compile_note *n, const char *kernel, const char *file)
{
    pthread_condattr_t steady;
    sigset_t all, before;
    *n = (struct compile_note){.subject = "a kernel"};
    if (!isatty(STDERR_FILENO) || pthread_condattr_init(&steady)) return;
    if (kernel)
        snprintf(n->subject, sizeof n->subject, "kernel %s", kernel);
    else if (file)
        snprintf(n->subject, sizeof n->subject, "the kernel of %s", file);
    for (char *at = n->subject; *at; at++)
        if ((unsigned char)*at < ' ') *at = '?';
    pthread_condattr_setclock(&steady, CLOCK_MONOTONIC);
    pthread_cond_init(&n->ended, &steady);
    pthread_condattr_destroy(&steady);
    // Signals belong to the program's threads.
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    n->has_thread = !pthread_create(&n->thread, NULL, await_compiler, n);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!n->has_thread) pthread_cond_destroy(&n->ended);
}

void compile_note_end(struct compile_note *n)
{
    if (!n->has_thread) return;
    pthread_mutex_lock(&lock);
    n->has_ended = true;
    pthread_cond_signal(&n->ended);
    pthread_mutex_unlock(&lock);
    pthread_join(n->thread, NULL);
    pthread_cond_destroy(&n->ended);
    n->has_thread = false;
}
