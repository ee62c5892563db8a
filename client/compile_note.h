// Note on a terminal that names the kernel which is being compiled. It appears once this process has waited two seconds
// for compilers, all kernels together, and again for each further kernel that isn't cached. Any thread.
#ifndef CLIENT_COMPILE_NOTE_H
#define CLIENT_COMPILE_NOTE_H

#include <pthread.h>
#include <stdbool.h>

struct compile_note {
    char subject[160];
    bool has_thread, has_ended;
    pthread_t thread;
    pthread_cond_t ended;
};

// `kernel` is a name, or NULL for the only one of `file`, which may be NULL too. It does nothing unless the standard
// error is a terminal. `n` stays in place until its end.
void compile_note_begin(struct compile_note *n, const char *kernel, const char *file);
void compile_note_end(struct compile_note *n);  // also of a zeroed one

#endif
