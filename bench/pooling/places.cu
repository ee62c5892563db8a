// Makes any program print mycel_queue_places on its error output when it ends, with the bytes between its holders:
//
//   mycel cc program.cu bench/pooling/places.cu -Xlinker --wrap=mycel_queue_open
#include <stdio.h>
#include <stdlib.h>

extern "C" int __real_mycel_queue_open(void *mesh, void **queue);
extern "C" void mycel_queue_places(void *queue, char *json, size_t size);

static void *opened;

static void print_places()
{
    static char json[1 << 16];
    mycel_queue_places(opened, json, sizeof json);
    fprintf(stderr, "%s\n", json);
}

extern "C" int __wrap_mycel_queue_open(void *mesh, void **queue)
{
    const int error = __real_mycel_queue_open(mesh, queue);
    opened = *queue;
    return error ? error : atexit(print_places);
}
