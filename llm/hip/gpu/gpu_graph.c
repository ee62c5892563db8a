// Passes as graphs (hip_stream_record). A written token takes hundreds of small kernels, and launching each one takes
// about as long as running it; a graph launches them all with one call.
//
// While a stream records, its launches only go to a list on the host. Whatever else needs the driver's stream ends the
// list first, so that the order stays. The list is then compared with the latest ones, grids and arguments included:
//
//   not seen before   it is kept, and its kernels are launched one by one
//   seen once         the driver captures its kernels as a graph, which is launched
//   has a graph       that is launched
//
// So a graph never does anything but what its list would do, and a capture never meets a call that it forbids. If the
// driver can't make a graph, the kernels are launched one by one.
#include <stdlib.h>
#include <string.h>

#include "llm/hip/gpu/gpu.h"

enum {
    KEPT = 16,          // lists of a stream; the one that was used longest ago goes
    LIST_LEAST = 4096,  // bytes
};

// A launch in a list. Its arguments follow it, filled up to a multiple of its size.
struct step {
    uint32_t kernel, grid[3];
};

struct list {
    char *bytes;
    size_t size;
};

struct pass {
    struct list list;
    uint64_t used;
    bool tried;  // to make its graph
    struct gpu_graph graph;
};

struct gpu_graphs {
    struct list now;
    size_t capacity;  // of now.bytes
    uint64_t count;   // of passes so far
    struct pass kept[KEPT];
};

#define ARGS_SIZE(name, args) sizeof(struct args),
static const size_t args_sizes[GPU_KERNEL_COUNT] = {GPU_KERNELS(ARGS_SIZE)};

static size_t step_size(uint32_t kernel)
{
    return (1 + gpu_blocks(args_sizes[kernel], sizeof(struct step))) * sizeof(struct step);
}

// AMD's graphs have replayed stale data on MI355X and gfx1201 (github.com/ROCm/hip/issues/3902, 3887). So such a card
// gets them only after `mycel hw --test`, which compares tokens that graphs have written with the processor's.
static bool may_use_graphs(struct llm_stream *s)
{
    const struct gpu_device *gpu = s->queue.device;
    return gpu->has_graphs && (!gpu->amd || gpu_has_passed_test(s));
}

void gpu_record_begin(struct hip_stream *stream)
{
    struct llm_stream *s = (struct llm_stream *)stream;
    // One list between two waits: so no graph is dropped while it runs.
    if (s->recorded || !may_use_graphs(s)) return;
    if (!s->graphs) s->graphs = calloc(1, sizeof *s->graphs);
    s->recording = s->recorded = s->graphs != NULL;
}

bool gpu_record_launch(struct llm_stream *s, enum gpu_kernel kernel, const uint32_t grid[3], const void *args)
{
    struct gpu_graphs *g = s->graphs;
    const size_t size = step_size(kernel);
    if (g->now.size + size > g->capacity) {
        const size_t capacity = g->capacity ? 2 * g->capacity : LIST_LEAST;
        char *bytes = realloc(g->now.bytes, capacity);
        if (!bytes) return false;
        g->now.bytes = bytes;
        g->capacity = capacity;
    }
    struct step *step = memset(g->now.bytes + g->now.size, 0, size);
    *step = (struct step){kernel, {grid[0], grid[1], grid[2]}};
    memcpy(step + 1, args, args_sizes[kernel]);
    g->now.size += size;
    return true;
}

// Returns the name of the last kernel, which is the one that has failed if the device has an error.
static const char *launch_each(struct llm_stream *s, const struct list *list)
{
    const char *name = "";
    for (size_t at = 0; at < list->size && !s->queue.device->error;) {
        struct step *step = (struct step *)(void *)(list->bytes + at);
        name = gpu_launch_now(s, step->kernel, step->grid, step + 1);
        at += step_size(step->kernel);
    }
    return name;
}

static void make_graph(struct llm_stream *s, struct pass *p)
{
    p->tried = true;
    if (!gpu_stream_begin_capture(&s->queue)) return;
    (void)launch_each(s, &p->list);
    gpu_stream_end_capture(&s->queue, &p->graph);
}

static void drop(const struct llm_stream *s, struct pass *p)
{
    gpu_graph_close(s->queue.device, &p->graph);
    free(p->list.bytes);
    *p = (struct pass){0};
}

// The earlier pass with the list that has just ended; or NULL, and the list is kept.
static struct pass *find_or_keep(const struct llm_stream *s)
{
    struct gpu_graphs *g = s->graphs;
    struct pass *oldest = g->kept;
    for (struct pass *p = g->kept; p < g->kept + KEPT; p++) {
        if (p->list.size == g->now.size && !memcmp(p->list.bytes, g->now.bytes, g->now.size)) {
            p->used = ++g->count;
            return p;
        }
        if (p->used < oldest->used) oldest = p;
    }
    drop(s, oldest);
    char *copy = malloc(g->now.size);
    if (copy)
        *oldest = (struct pass){.list = {memcpy(copy, g->now.bytes, g->now.size), g->now.size}, .used = ++g->count};
    return NULL;
}

const char *gpu_record_end(struct llm_stream *s)
{
    const char *name = "launch of a graph";
    struct gpu_graphs *g = s->graphs;
    s->recording = false;
    if (s->err) g->now.size = 0;
    if (!g->now.size) return name;
    struct pass *p = find_or_keep(s);
    if (p && !p->tried) make_graph(s, p);
    if (p && p->graph.executable)
        gpu_graph_launch(&s->queue, &p->graph);
    else
        name = launch_each(s, &g->now);
    g->now.size = 0;
    return name;
}

void gpu_graphs_close(struct llm_stream *s)
{
    if (!s->graphs) return;
    for (uint32_t i = 0; i < KEPT; i++) drop(s, s->graphs->kept + i);
    free(s->graphs->now.bytes);
    free(s->graphs);
}
