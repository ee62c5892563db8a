#include "hip/toolkit/library.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "hip/arrays/gpus/devices.h"
#include "hip/arrays/queue/queue.h"
#include "client/profiler.h"
#include "hip/toolkit/include/mycel_library_calls.h"

enum { NOT_SUPPORTED = 801 };  // as both vendors number it

// One for each kernel and set of macros that the program has used. The libraries can name only some hundred.
struct opened_kernel {
    struct opened_kernel *next;
    const char *name;
    char macros[LIBRARY_MACROS_SIZE];
    struct mycel_kernel *kernel;
};

// Under the runtime's lock.
static struct opened_kernel *opened;
static char tool_program[PATH_MAX], tool_compiler[PATH_MAX];

void mycel_library_tools(const char *program, const char *compiler)
{
    (void)host_lock();
    snprintf(tool_program, sizeof tool_program, "%s", program);
    snprintf(tool_compiler, sizeof tool_compiler, "%s", compiler);
    (void)host_leave(MYCEL_HOST_OK);
}

void library_add_number(struct library_launch *l, int64_t number)
{
    l->call.values[l->call.count++] = (struct mycel_value){MYCEL_VALUE_NUMBER, (uint64_t)number, NULL};
}

void library_add_real(struct library_launch *l, double number, bool is_double)
{
    const float narrow = (float)number;
    int64_t bits = 0;
    memcpy(&bits, is_double ? (const void *)&number : &narrow, is_double ? sizeof number : sizeof narrow);
    library_add_number(l, bits);
}

void library_add_pointer(struct library_launch *l, struct library_pointer pointer)
{
    l->pointers[l->call.count] = pointer;
    l->call.values[l->call.count++] = (struct mycel_value){.kind = MYCEL_VALUE_ARRAY};
}

void library_add_total(struct library_launch *l, enum mycel_value_kind kind, void *results, uint32_t count)
{
    l->call.values[l->call.count++] = (struct mycel_value){kind, count, results};
}

static int bind_pointer(struct host *h, const char *caller, const struct library_pointer *p, struct mycel_value *v)
{
    size_t offset = 0;
    if (!p->behind) return MYCEL_HOST_OK;
    struct mycel_array *a = host_reach(h, p->address, &offset);
    if (!a) return host_refuse(MYCEL_HOST_FAULT, "%s: %s isn't in memory that the device reaches", caller, p->name);
    if (p->before > offset || p->behind > mycel_array_bytes(a) - offset)
        return host_refuse(MYCEL_HOST_FAULT, "%s: %s needs %llu bytes, and so leaves its array of %zu bytes", caller,
                           p->name, (unsigned long long)(p->before + p->behind), mycel_array_bytes(a));
    *v = (struct mycel_value){MYCEL_VALUE_ARRAY, offset, a};
    return MYCEL_HOST_OK;
}

// The libraries' kernels have no races.
static int open_source(const struct host *h, const struct library_launch *l, struct mycel_kernel **k)
{
    int failure = mycel_kernel_open(h->mesh, l->source, l->kernel, k);
    if (!failure)
        failure = mycel_kernel_tools(*k, access(tool_program, X_OK) ? NULL : tool_program,
                                     access(tool_compiler, X_OK) ? NULL : tool_compiler);
    if (!failure && profiler_is_on()) kernel_set_title(*k, strdup(l->caller));
    if (!failure) failure = mycel_kernel_option(*k, "-DMYCEL_UNTRACED");
    for (const char *at = l->macros; *at && !failure; at += strspn(at, " ")) {
        char option[LIBRARY_MACROS_SIZE + 2];
        const size_t size = strcspn(at, " ");
        snprintf(option, sizeof option, "-D%.*s", (int)size, at);
        failure = mycel_kernel_option(*k, option);
        at += size;
    }
    if (failure) mycel_kernel_close(*k);
    return failure;
}

// The profile has a row for each of the library's functions, also if they share a kernel.
static bool serves_launch(const struct opened_kernel *k, const struct library_launch *l)
{
    if (strcmp(k->name, l->kernel) != 0 || strcmp(k->macros, l->macros) != 0) return false;
    return !profiler_is_on() || strcmp(kernel_title(k->kernel), l->caller) == 0;
}

static int find_library_code(const struct host *h, struct library_launch *l)
{
    struct opened_kernel *k = opened;
    while (k && !serves_launch(k, l)) k = k->next;
    if (!k) {
        if (!(k = malloc(sizeof *k))) return host_refuse(MYCEL_HOST_FAULT, "out of memory");
        *k = (struct opened_kernel){.next = opened, .name = l->kernel};
        memcpy(k->macros, l->macros, sizeof k->macros);
        const int failure = open_source(h, l, &k->kernel);
        if (failure) return free(k), host_check(failure);
        opened = k;
    }
    if (!mycel_kernel_code(h->queue, k->kernel, &l->shape, &l->call.code)) return MYCEL_HOST_OK;
    return host_refuse(MYCEL_HOST_FAULT, "the kernel of %s can't be compiled: %s", l->caller, mycel_explain());
}

int library_run(struct library_launch *l)
{
    struct host *h;
    int error = host_enter(&h);
    for (uint32_t i = 0; i < l->call.count && !error; i++)
        if (l->pointers[i].name) error = bind_pointer(h, l->caller, &l->pointers[i], &l->call.values[i]);
    if (!error) error = find_library_code(h, l);
    l->call.flags |= MYCEL_CALL_UNTRACED;
    if (!error) error = host_call(h, &l->call, NULL);
    mycel_code_close(l->call.code);
    l->call.code = NULL;
    return host_leave(error);
}

int64_t library_count_in_one_array(uintptr_t first, int64_t step, int64_t most)
{
    struct host *h;
    size_t offset = 0;
    const struct mycel_array *a = host_enter(&h) ? NULL : host_reach(h, first, &offset);
    const int64_t room =
        !a ? 0 : (int64_t)(step < 0 ? offset : mycel_array_bytes(a) - MIN(offset + 1, mycel_array_bytes(a)));
    (void)host_leave(MYCEL_HOST_OK);
    return step ? MIN(most, 1 + room / llabs(step)) : most;
}

bool library_is_on_mesh(void)
{
    struct host *h;
    const bool is_on_mesh = !host_enter(&h) && h->mesh;
    (void)host_leave(MYCEL_HOST_OK);
    return is_on_mesh;
}

bool library_has_only_gpus(void)
{
    struct host *h;
    const bool has_only_gpus = !host_enter(&h) && h->queue->devices && array_devices_are_gpus(h->queue->devices);
    (void)host_leave(MYCEL_HOST_OK);
    return has_only_gpus;
}

struct library_pool library_pool(void)
{
    struct host *h;
    struct library_pool pool = {0};
    if (!host_enter(&h) && h->mesh && h->queue->bytes > h->queue->holder_capacity) {
        const uint64_t capacity = h->queue->capacity;
        pool = (struct library_pool){h->queue->holder_capacity, capacity - MIN(h->queue->bytes, capacity)};
    }
    (void)host_leave(MYCEL_HOST_OK);
    return pool;
}

struct mycel_array *library_open_array(uint64_t bytes)
{
    enum { ALIGNMENT = 256 };
    struct host *h;
    struct mycel_array *a = NULL;
    const int error = host_enter(&h);
    return host_leave(error ? error : host_check(mycel_array_open(h->queue, bytes, ALIGNMENT, &a))) ? NULL : a;
}

void library_close_array(struct mycel_array *a)
{
    (void)host_lock();
    mycel_array_close(a);
    (void)host_leave(MYCEL_HOST_OK);
}

void library_refuse(const char *format, ...)
{
    struct host *h;
    char text[256];
    va_list list;
    va_start(list, format);
    vsnprintf(text, sizeof text, format, list);
    va_end(list);
    (void)host_enter(&h);  // it sets the handler that changes the exit status
    (void)host_leave(host_refuse_launch(host_refuse(NOT_SUPPORTED, "%s", text)));
}
