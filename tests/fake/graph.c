#include "tests/fake/graph.h"

#include <string.h>

#include "hip/gpu/driver.h"
#include "llm/hip/gpu/gpu_args.h"

// Both vendors have these numbers.
enum {
    INVALID = 1,
    ILLEGAL_STATE = 401,
    CAPTURE_UNSUPPORTED = 900,
    CAPTURE_INVALIDATED = 901,
    MODE_LAST = 2,
    FIRST_VERSION = 11040,
};

#define DECLARE(field, nvidia, amd, arguments) int nvidia arguments;
DRIVER_CALLS(DECLARE)

struct node {
    void *kernel;
    unsigned grid[3];
    unsigned dynamic_bytes;
    _Alignas(16) unsigned char args[512];
};

struct graph {
    bool ready;  // it can be launched; else it is a description
    size_t count;
    struct node nodes[];
};

static __thread struct {
    void *stream;
    struct graph *graph;
    bool spoiled;
} capture;

static struct graph *resized(struct graph *g, size_t count)
{
    g = realloc(g, sizeof *g + count * sizeof *g->nodes);
    if (!g) abort();
    g->count = count;
    return g;
}

int graph_refuses(const char *name)
{
    static const char *const refused[] = {"alloc",        "free",         "host_alloc", "host_free", "stream_wait",
                                          "event_wait",   "upload",       "download",   "copy",      "set",
                                          "stream_close", "graph_launch", "product"};
    for (size_t i = 0; capture.stream && i < sizeof refused / sizeof *refused; i++) {
        if (strcmp(name, refused[i])) continue;
        capture.spoiled = true;
        return CAPTURE_UNSUPPORTED;
    }
    return 0;
}

bool graph_captures(const void *stream)
{
    return stream && capture.stream == stream;
}

int graph_add(void *kernel, const unsigned grid[3], unsigned dynamic_bytes, const void *args)
{
    const size_t size = ((const struct own_kernel *)kernel)->entry.size;
    const int error = capture.spoiled ? CAPTURE_INVALIDATED : driver_call("capture");
    capture.spoiled = error || size > sizeof capture.graph->nodes->args;
    if (capture.spoiled) return error ? error : INVALID;
    capture.graph = resized(capture.graph, capture.graph->count + 1);
    struct node *n = capture.graph->nodes + capture.graph->count - 1;
    *n = (struct node){.kernel = kernel, .grid = {grid[0], grid[1], grid[2]}, .dynamic_bytes = dynamic_bytes};
    memcpy(n->args, args, size);
    return 0;
}

static int fake_capture_begin(void *stream, int mode)
{
    const int error = driver_call("capture_begin");
    if (error) return error;
    if (mode < 0 || mode > MODE_LAST) return INVALID;
    if (!stream) return CAPTURE_UNSUPPORTED;
    if (capture.stream) return ILLEGAL_STATE;
    capture.stream = stream;
    capture.graph = resized(NULL, 0);
    capture.graph->ready = capture.spoiled = false;
    return 0;
}

// The capture ends also if it fails.
static int fake_capture_end(void *stream, void **graph)
{
    if (!graph_captures(stream)) return ILLEGAL_STATE;
    capture.stream = NULL;
    const int error = capture.spoiled ? CAPTURE_INVALIDATED : driver_call("capture_end");
    *graph = error ? NULL : capture.graph;
    if (error) free(capture.graph);
    if (!error) __atomic_fetch_add(&fake_control.graphs_live, 1, __ATOMIC_RELAXED);
    return error;
}

static int fake_graph_ready(void **ready, void *graph, unsigned long long flags)
{
    const struct graph *g = graph;
    const int error = driver_call("graph_ready");
    if (error || !g || g->ready || flags) return error ? error : INVALID;
    struct graph *copy = resized(NULL, g->count);
    memcpy(copy->nodes, g->nodes, g->count * sizeof *g->nodes);
    copy->ready = true;
    *ready = copy;
    __atomic_fetch_add(&fake_control.graphs_made, 1, __ATOMIC_RELAXED);
    __atomic_fetch_add(&fake_control.graphs_live, 1, __ATOMIC_RELAXED);
    return 0;
}

static int fake_graph_launch(void *ready, void *stream)
{
    struct graph *g = ready;
    int error = driver_call("graph_launch");
    if (error || !g || !g->ready) return error ? error : INVALID;
    __atomic_fetch_add(&fake_control.graphs, 1, __ATOMIC_RELAXED);
    __atomic_fetch_add(&fake_control.graph_launches, g->count, __ATOMIC_RELAXED);
    if (fake_control.stale_graphs) return 0;
    for (struct node *n = g->nodes; n < g->nodes + g->count && !error; n++)
        error = cuLaunchKernel(n->kernel, n->grid[0], n->grid[1], n->grid[2], GPU_BLOCK, 1, 1, n->dynamic_bytes, stream,
                               (void *[]){n->args}, NULL);
    return error;
}

static int close_as(const char *name, struct graph *g, bool ready)
{
    if (!g || g->ready != ready) return INVALID;
    free(g);
    __atomic_fetch_sub(&fake_control.graphs_live, 1, __ATOMIC_RELAXED);
    return driver_call(name);
}

static int fake_graph_ready_close(void *ready)
{
    return close_as("graph_ready_close", ready, true);
}

static int fake_graph_close(void *graph)
{
    return close_as("graph_close", graph, false);
}

// dlsym asks these functions each time, so a test can make the driver older.
#define EXPORT(field, nvidia, amd, arguments)                                 \
    static __attribute__((used)) __typeof__(&fake_##field) find_##field(void) \
    {                                                                         \
        return fake_control.version >= FIRST_VERSION ? fake_##field : NULL;   \
    }                                                                         \
    int nvidia arguments __attribute__((ifunc("find_" #field)));              \
    int amd arguments __attribute__((ifunc("find_" #field)));
DRIVER_CALLS_GRAPHS(EXPORT)
