#include "hip/user/cpu/guards.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum {
    SIGNAL_STACK = 64 << 10,
    NEAR = 1 << 20,  // bytes from a buffer within which a fault names it
    CHUNK_LEAST = 64 << 10,
    CHUNKS_MAX = 1024,      // of an array: a process has at most 65,530 mappings
    MARGIN_PATTERN = 0xa5,  // as a float, it is tiny
};

// ---- arrays ----

// The pages of an array, with its margin.
struct chunks {
    uint8_t *pages;
    uint64_t margin, size, each, count;
};

static struct chunks chunks_of(const struct kernel_guards *g, uint32_t argument)
{
    const uint64_t bytes = kernel_buffer_size(g->launch, argument, 0), margin = kernel_memory_padding(bytes);
    struct chunks c = {g->memory[argument] - margin, margin, margin + bytes, CHUNK_LEAST, 0};
    while (c.each * CHUNKS_MAX < c.size) c.each *= 2;
    c.count = (c.size + c.each - 1) / c.each;
    return c;
}

// False: the address lies in no closed chunk. Safe in a signal's handler.
static bool open_chunk(const struct kernel_guards *g, uintptr_t at)
{
    for (uint32_t i = 0; i < g->launch->count; i++) {
        if (!g->opened[i]) continue;
        const struct chunks c = chunks_of(g, i);
        const uint64_t offset = at - (uintptr_t)c.pages, begin = offset / c.each * c.each;
        if (offset >= c.size || g->opened[i][offset / c.each]) continue;
        const uint64_t end = begin + c.each < c.size ? begin + c.each : c.size, data = begin ? begin : c.margin;
        if (mprotect(c.pages + begin, end - begin, PROT_READ | PROT_WRITE))
            kernel_guards_fail(g, KERNEL_FAULT_OTHER, "out of memory for the kernel's arrays");
        if (g->given[i] || c.each == CHUNK_LEAST) kernel_memory_populate(c.pages + begin, end - begin);
        memset(c.pages + begin, MARGIN_PATTERN, data - begin);
        if (g->given[i]) memcpy(c.pages + data, g->given[i] + data - c.margin, end - data);
        return g->opened[i][offset / c.each] = true;
    }
    return false;
}

bool kernel_guards_used_array(const struct kernel_guards *g)
{
    for (uint32_t i = 0; i < g->launch->count; i++)
        if (g->opened[i] && memchr(g->opened[i], true, CHUNKS_MAX)) return true;
    return false;
}

void kernel_guards_take_changes(struct kernel_guards *g, const struct kernel_signature *s, struct writer *w)
{
    for (uint32_t i = 0; i < g->launch->count; i++) {
        const struct chunks c = g->opened[i] ? chunks_of(g, i) : (struct chunks){0};
        for (uint64_t k = 0; k < c.count; k++) {
            const uint64_t begin = k * c.each;
            if (!g->opened[i][k]) continue;
            // Neighbours go together, since a tile may lie in both.
            while (k < c.count && g->opened[i][k]) g->opened[i][k++] = false;
            const uint64_t end = k < c.count ? k * c.each : c.size;
            kernel_changes_find(w, g->launch, s, i, g->memory[i], g->given[i], begin ? begin - c.margin : 0,
                                end - c.margin);
            if (madvise(c.pages + begin, end - begin, MADV_DONTNEED) ||
                mprotect(c.pages + begin, end - begin, PROT_NONE))
                kernel_guards_fail(g, KERNEL_FAULT_OTHER, "out of memory for the kernel's arrays");
        }
    }
}

// ---- opening ----

// Bytes of the whole array that the buffer of an `out` may lack on either side.
static uint64_t reach_of(const struct kernel_guards *g, uint32_t argument)
{
    const bool out = g->launch->arguments[argument].kind == KERNEL_OUT;
    return out ? kernel_buffer_size(g->launch, argument, kernel_launch_blocks(g->launch)) : 0;
}

const struct kernel_argument *kernel_guards_open(struct kernel_guards *g, const struct kernel_launch *l,
                                                 void *const *given, uint32_t most)
{
    *g = (struct kernel_guards){.launch = l, .most = most};
    for (uint32_t i = 0; i < l->count; i++) {
        const enum kernel_kind kind = l->arguments[i].kind;
        const bool is_array = kernel_is_array(&l->arguments[i]);
        g->buffers[i] = given[i];
        if ((given[i] && !is_array) || kind <= KERNEL_INPUT) continue;
        g->memory[i] = kernel_memory_map_apart(kernel_buffer_size(l, i, most), reach_of(g, i), kind < KERNEL_OUT);
        if (!g->memory[i]) return &l->arguments[i];
        if (!is_array) continue;
        const struct chunks c = chunks_of(g, i);
        g->given[i] = kind == KERNEL_INOUT ? given[i] : NULL;
        g->opened[i] = calloc(CHUNKS_MAX, sizeof **g->opened);
        if (!g->opened[i] || mprotect(c.pages, c.size, PROT_NONE)) return &l->arguments[i];
    }
    return NULL;
}

void kernel_guards_close(struct kernel_guards *g)
{
    for (uint32_t i = 0; g->launch && i < g->launch->count; i++) {
        kernel_memory_unmap_apart(g->memory[i], kernel_buffer_size(g->launch, i, g->most), reach_of(g, i));
        free(g->opened[i]);
    }
    *g = (struct kernel_guards){0};
}

// ---- margins ----

// The bytes from `begin` to `array` lie outside of the argument, and those from there to `end` are other blocks'.
struct margin {
    uint8_t *begin, *array, *end;
    uint8_t pattern;
};

// A byte whose repetition the argument's own operation changes: a small number for a maximum, a large one for a
// minimum.
static uint8_t pattern_of(const struct kernel_argument *a)
{
    if (a->kind == KERNEL_MIN) return a->type <= KERNEL_I64 ? 0x7f : 0xff;
    if (a->kind == KERNEL_MAX) return a->type <= KERNEL_I64 ? 0x80 : 0;
    return MARGIN_PATTERN;
}

static uint64_t bytes_before(const struct kernel_guards *g, uint32_t argument)
{
    return reach_of(g, argument) ? kernel_buffer_size(g->launch, argument, g->first) : 0;
}

static struct margin margin_of(const struct kernel_guards *g, uint32_t argument)
{
    uint8_t *end = g->buffers[argument], *memory = g->memory[argument] ? g->memory[argument] : end;
    uint8_t *begin = memory - (uintptr_t)memory % (uintptr_t)getpagesize();
    const uint64_t before = bytes_before(g, argument);
    return (struct margin){begin, before < (uint64_t)(end - begin) ? end - before : begin, end,
                           pattern_of(&g->launch->arguments[argument])};
}

struct kernel_call kernel_guards_begin(struct kernel_guards *g, uint32_t first, uint32_t count)
{
    const struct kernel_launch *l = g->launch;
    uint64_t addresses[KERNEL_PARAMETERS_MAX] = {0};
    g->first = first;
    g->count = count;
    for (uint32_t i = 0; i < l->count; i++) {
        if (g->memory[i]) {
            g->buffers[i] = g->memory[i] + kernel_buffer_size(l, i, g->most) - kernel_buffer_size(l, i, count);
            const bool is_zeroed = l->arguments[i].kind == KERNEL_OUT && !g->used;
            if (!is_zeroed) kernel_buffer_reset(l, i, count, g->buffers[i]);
        }
        addresses[i] = (uintptr_t)g->buffers[i];
        if (l->arguments[i].kind <= KERNEL_INPUT || g->opened[i]) continue;
        const struct margin m = margin_of(g, i);
        memset(m.begin, m.pattern, (size_t)(m.array - m.begin));
        memset(m.array, 0, (size_t)(m.end - m.array));
    }
    g->used = true;
    return kernel_call_of(l, first, addresses);
}

// ---- faults; safe in a signal's handler ----

static void append(char text[KERNEL_WHY_SIZE], const char *more)
{
    strncat(text, more, KERNEL_WHY_SIZE - 2 - strlen(text));
}

// `name`: an argument's, or NULL.
__attribute__((noreturn)) static void end_process(const struct kernel_guards *g, enum kernel_fault fault,
                                                  const char *cause, const char *name)
{
    char text[KERNEL_WHY_SIZE] = "";
    append(text, cause);
    if (name) append(text, " '"), append(text, name), append(text, "'");
    if (g->why) memcpy(g->why, text, sizeof text);
    text[strlen(text)] = '\n';
    if (!g->why) (void)!write(STDERR_FILENO, text, strlen(text));
    _exit(fault);
}

void kernel_guards_fail(const struct kernel_guards *g, enum kernel_fault fault, const char *cause)
{
    end_process(g, fault, cause, NULL);
}

__attribute__((noreturn)) static void blame_address(const struct kernel_guards *g, uintptr_t at)
{
    const char *cause = kernel_address_cause(at);
    if (cause) end_process(g, at == KERNEL_ADDRESS_SPLIT_SHUFFLE ? KERNEL_FAULT_TRAP : KERNEL_FAULT_OTHER, cause, NULL);
    for (uint32_t i = 0; i < g->launch->count; i++) {
        const struct kernel_argument *a = &g->launch->arguments[i];
        const uintptr_t begin = (uintptr_t)g->buffers[i] - bytes_before(g, i);
        const uint64_t size = kernel_buffer_size(g->launch, i, kernel_launch_blocks(g->launch)), offset = at - begin;
        if (a->kind == KERNEL_NUMBER) continue;
        if (offset < size && g->split >> i & 1)
            end_process(g, KERNEL_FAULT_OTHER, "the kernel read other blocks' rows of, or wrote to,", a->name);
        if (offset < size && a->kind == KERNEL_OUT)
            end_process(g, KERNEL_FAULT_FOREIGN, "the kernel accessed other blocks' elements of", a->name);
        if (offset < size)
            end_process(g, KERNEL_FAULT_OTHER, KERNEL_OUTSIDE ": without inout:@FILE, it wrote to the input", a->name);
        if (offset < size + NEAR) end_process(g, KERNEL_FAULT_OTHER, KERNEL_OUTSIDE ": past the end of", a->name);
        if (begin - at <= NEAR) end_process(g, KERNEL_FAULT_BEFORE, KERNEL_OUTSIDE ": before", a->name);
    }
    end_process(g, KERNEL_FAULT_OTHER, KERNEL_OUTSIDE, NULL);
}

void kernel_guards_blame(const struct kernel_guards *g, const void *at)
{
    blame_address(g, (uintptr_t)at);
}

static bool is_filled(const uint8_t *begin, const uint8_t *end, uint8_t byte)
{
    return begin == end || (*begin == byte && memcmp(begin, begin + 1, (size_t)(end - begin) - 1) == 0);
}

void kernel_guards_check(const struct kernel_guards *g)
{
    for (uint32_t i = 0; i < g->launch->count; i++) {
        if (g->launch->arguments[i].kind <= KERNEL_INPUT || (g->opened[i] && !g->opened[i][0])) continue;
        const struct margin m = margin_of(g, i);
        if (!is_filled(m.begin, m.array, m.pattern)) blame_address(g, (uintptr_t)m.array - 1);
        if (!is_filled(m.array, m.end, 0)) blame_address(g, (uintptr_t)m.array);
    }
}

static const struct kernel_guards *caught;  // the handler has no argument for it

static void on_fault(int number, siginfo_t *info, void *context)
{
    (void)context;
    if (number == SIGSEGV && open_chunk(caught, (uintptr_t)info->si_addr)) return;
    if (number == SIGSEGV || number == SIGBUS) blame_address(caught, (uintptr_t)info->si_addr);
    if (number == SIGFPE) blame_address(caught, KERNEL_ADDRESS_DIVISION);
    end_process(caught, KERNEL_FAULT_TRAP, KERNEL_TRAPPED, NULL);
}

void kernel_guards_catch(const struct kernel_guards *g)
{
    static const int signals[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP};
    static char memory[SIGNAL_STACK];
    const struct sigaction action = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    caught = g;
    // Without it, only a fault of the stack itself has no text.
    (void)sigaltstack(&(stack_t){.ss_sp = memory, .ss_size = sizeof memory}, NULL);
    for (size_t i = 0; i < sizeof signals / sizeof *signals; i++) sigaction(signals[i], &action, NULL);
}
