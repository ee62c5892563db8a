#include "tests/fake/lifetime.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

enum { NOT_INITIALIZED = 3, DEINITIALIZED = 4 };

static _Atomic int refusal;

static void end(void)
{
    refusal = DEINITIALIZED;
}

static void refuse_child(void)
{
    refusal = NOT_INITIALIZED;
}

void lifetime_begin(void)
{
    if (atexit(end) || pthread_atfork(NULL, NULL, refuse_child)) abort();
}

int lifetime_check(const char *call, bool amd)
{
    const int error = refusal;
    if (!error) return 0;
    fprintf(stderr, "the emulated GPU got the call '%s' %s\n", call,
            error == DEINITIALIZED ? "after its exit handler" : "in a forked process");
    if (amd) abort();
    return error;
}
