#include "tests/fake/emulator.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "tests/fake/reach.h"
#include "tests/fake/run.h"

enum { THREADS_MAX = 1024, WARP_MAX = 64, STACK = 64 << 10, PAGE = 4096, KNOWN_PAGES = 256 };

struct emulated emulated;

// Coroutines: saves the caller's registers on its stack and its stack pointer in *from, and goes on where `to` was
// saved.
void emulator_switch(void **from, void *to);

#if defined(__x86_64__)
__asm__(".text\n.globl emulator_switch\n.hidden emulator_switch\nemulator_switch:\n"
        "push %rbp\npush %rbx\npush %r12\npush %r13\npush %r14\npush %r15\n"
        "mov %rsp, (%rdi)\nmov %rsi, %rsp\n"
        "pop %r15\npop %r14\npop %r13\npop %r12\npop %rbx\npop %rbp\n"
        "pop %rcx\njmp *%rcx\n");  // a `ret` to another stack is always mispredicted
enum { SAVED_WORDS = 6 };
#elif defined(__aarch64__)
__asm__(".text\n.globl emulator_switch\n.hidden emulator_switch\nemulator_switch:\n"
        "stp x29, x30, [sp, #-160]!\nstp x19, x20, [sp, #16]\nstp x21, x22, [sp, #32]\nstp x23, x24, [sp, #48]\n"
        "stp x25, x26, [sp, #64]\nstp x27, x28, [sp, #80]\nstp d8, d9, [sp, #96]\nstp d10, d11, [sp, #112]\n"
        "stp d12, d13, [sp, #128]\nstp d14, d15, [sp, #144]\n"
        "mov x9, sp\nstr x9, [x0]\nmov sp, x1\n"
        "ldp d14, d15, [sp, #144]\nldp d12, d13, [sp, #128]\nldp d10, d11, [sp, #112]\nldp d8, d9, [sp, #96]\n"
        "ldp x27, x28, [sp, #80]\nldp x25, x26, [sp, #64]\nldp x23, x24, [sp, #48]\nldp x21, x22, [sp, #32]\n"
        "ldp x19, x20, [sp, #16]\nldp x29, x30, [sp], #160\nret\n");
#endif

enum state { RUNS, AT_EXCHANGE, AT_BARRIER, ENDED, STATES };

static struct {
    const struct emulator_grid *grid;
    struct ptx_registers registers;
    char *stacks, *launch_frame;
    void *scheduler, *at[THREADS_MAX];
    enum state state[THREADS_MAX];
    // Exchanges take turns with the two, since a thread may begin the next one while others still read.
    struct ptx_words words[2][WARP_MAX];
    uint32_t turn, warp;
    uint64_t known_pages[KNOWN_PAGES];  // a cache of those that the launch reaches, each by its last byte
} run;

static void stop(const char *what)
{
    fprintf(stderr, "emulated kernel %s: %s\n", run.grid->entry.name, what);
    abort();
}

static void leave(enum state state)
{
    run.state[emulated.thread] = state;
    emulator_switch(&run.at[emulated.thread], run.scheduler);
}

void emulator_barrier(void)
{
    leave(AT_BARRIER);
}

static const struct ptx_words *exchange(const struct ptx_words *own)
{
    struct ptx_words *all = run.words[run.turn];
    all[run.registers.laneid] = *own;
    leave(AT_EXCHANGE);
    return all;
}

void emulator_exchange(const uint32_t *own, uint32_t count, uint32_t *all)
{
    struct ptx_words words = {{0}};
    if (count > PTX_WORDS) stop("an exchange of too many words");
    memcpy(words.w, own, count * sizeof *own);
    const struct ptx_words *got = exchange(&words);
    for (size_t i = 0; i < run.warp; i++) memcpy(all + i * count, got[i].w, count * sizeof *all);
}

// A generic address may also lead to the parameters, or to local memory, which lies on the thread's stack.
static bool reaches(uint64_t address)
{
    uint64_t *known = &run.known_pages[address / PAGE % KNOWN_PAGES];
    const uint64_t page = address | (PAGE - 1);
    if (*known == page) return true;
    if (reach_allows(address)) {
        *known = page;
        return true;
    }
    const char *top = run.grid->entry.waits ? run.stacks + (size_t)(emulated.thread + 1) * STACK : run.launch_frame;
    const bool is_local = address >= (uintptr_t)__builtin_frame_address(0) && address < (uintptr_t)top;
    return is_local || address - (uintptr_t)run.grid->parameters < run.grid->entry.size;
}

static void thread_main(void)
{
    run.grid->entry.run(run.grid->parameters);
    leave(ENDED);
    stop("a thread went on after its end");
}

// Prepares a stack that ends at `end`, so that a switch to the result calls thread_main.
static void *stack_at(char *end)
{
    void **top = (void **)(void *)end;
#if defined(__x86_64__)
    *--top = NULL;  // keeps the stack aligned as after a call
    *--top = (void *)(size_t)thread_main;
    for (int i = 0; i < SAVED_WORDS; i++) *--top = NULL;
#else
    for (int i = 0; i < 20; i++) *--top = NULL;
    top[1] = (void *)(size_t)thread_main;
#endif
    return top;
}

static void become(uint32_t thread)
{
    emulated.thread = thread;
    const uint32_t width = run.registers.ntid[0], row = thread < width ? 0 : thread / width;
    run.registers.tid[0] = thread - row * width;
    run.registers.tid[1] = row;
    run.registers.laneid = thread & (run.warp - 1);
}

// Runs the threads of a warp until each is at a barrier or has ended; returns how many have ended.
static uint32_t warp_run(uint32_t first, uint32_t end)
{
    for (enum state resumed = AT_BARRIER;; resumed = AT_EXCHANGE, run.turn ^= 1) {
        uint32_t in[STATES] = {0};
        for (uint32_t t = first; t < end; t++) {
            if (run.state[t] == resumed || run.state[t] == RUNS) {
                become(t);
                emulator_switch(&run.scheduler, run.at[t]);
            }
            in[run.state[t]]++;
        }
        if (!in[AT_EXCHANGE]) return in[ENDED];
        if (in[AT_EXCHANGE] == run.warp) continue;
        if (run.grid->strict) stop("some threads of a warp skip an exchange");
        // The others have no vote (ptx_ballot), and their values are undefined.
        for (uint32_t t = first; t < first + run.warp; t++)
            if (t >= end || run.state[t] != AT_EXCHANGE)
                run.words[run.turn][t - first] = (struct ptx_words){{0xdeadbeef}};
    }
}

static void block_run(uint32_t threads)
{
    for (uint32_t t = 0; t < threads; t++) {
        if (run.grid->entry.waits) {
            // Stacks at the same offset of their pages would all share a few lines of the cache.
            run.at[t] = stack_at(run.stacks + (size_t)(t + 1) * STACK - (size_t)t % 64 * 64);
            run.state[t] = RUNS;
        } else {
            become(t);
            run.grid->entry.run(run.grid->parameters);
        }
    }
    for (uint32_t ended = 0; run.grid->entry.waits && ended < threads;) {
        if (ended && run.grid->strict) stop("some threads of a block ended while others wait at a barrier");
        ended = 0;
        for (uint32_t t = 0; t < threads; t += run.warp)
            ended += warp_run(t, t + run.warp < threads ? t + run.warp : threads);
    }
}

void emulator_launch(const struct emulator_grid *grid)
{
    if (!run.stacks)
        run.stacks = mmap(NULL, (size_t)THREADS_MAX * STACK, PROT_READ | PROT_WRITE,
                          MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (run.stacks == MAP_FAILED) abort();
    run.grid = grid;
    memset(run.known_pages, 0, sizeof run.known_pages);
    run.launch_frame = __builtin_frame_address(0);
    run.warp = grid->wide ? WARP_MAX : PTX_WARP;
    if (grid->host) *grid->host = (struct ptx_host){&run.registers, emulator_barrier, exchange, reaches, {0}};
    memcpy(run.registers.nctaid, grid->blocks, sizeof run.registers.nctaid);
    memcpy(run.registers.ntid, grid->threads, sizeof run.registers.ntid);
    uint32_t *at = run.registers.ctaid;
    for (at[2] = 0; at[2] < grid->blocks[2]; at[2]++) {
        for (at[1] = 0; at[1] < grid->blocks[1]; at[1]++) {
            for (at[0] = 0; at[0] < grid->blocks[0]; at[0]++) {
                memcpy(emulated.block, at, sizeof emulated.block);
                block_run(grid->threads[0] * grid->threads[1]);
                if (grid->first_only) return;
            }
        }
    }
}
