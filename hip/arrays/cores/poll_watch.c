#include "hip/arrays/cores/poll_watch.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "hip/user/analysis/steady_loops.h"

enum { WINDOW_ROUNDS = 8 * STEADY_PAUSES_MAX, WORD = 4 };
#define INTERVAL_NS  UINT64_C(2000000000)
#define SUSPICION_NS UINT64_C(10000000000)

static _Thread_local struct poll_window *window;  // the image's calls have no argument for it

static void note_word(const uint8_t *at, uint8_t size)
{
    uint32_t value = 0;
    memcpy(&value, at, size);
    for (uint64_t slot = (uintptr_t)at * UINT64_C(0x9e3779b97f4a7c15) >> 40;; slot++) {
        struct polled_word *word = &window->words[slot % POLL_WATCH_WORDS];
        if (!word->at && window->count == POLL_WATCH_WORDS / 4 * 3) {
            window->has_changed = true;
            return;
        }
        if (!word->at) {
            *word = (struct polled_word){.at = at, .value = value, .size = size};
            window->count++;
        }
        if (word->at != at || word->size != size) continue;
        if (word->value != value) window->has_changed = word->has_changed = true;
        return;
    }
}

static void note_poll(const uint8_t *at, uint64_t size, uint32_t kind)
{
    (void)kind;
    window->has_fence |= !size;
    for (uint64_t done = 0; done < size; done += WORD) note_word(at + done, (uint8_t)MIN(WORD, size - done));
}

// Returns enum polled_writer for the words that have kept their values. Beside a fence, any read may be a poll.
static unsigned find_writers(const struct poll_watch *w)
{
    const struct array_operation *op = w->op;
    const struct array_engine_hooks *h = w->hooks;
    unsigned writers = 0;
    if (!h->writers) return 0;
    for (const struct polled_word *word = w->window.words; word < w->window.words + POLL_WATCH_WORDS; word++)
        if (word->at && !word->has_changed) writers |= h->writers(h->context, op, word->at, word->size);
    if (!w->window.has_fence || w->window.has_progressed) return writers;
    for (const struct array_operand *o = op->operands; o < op->operands + op->count; o++)
        if (o->array) writers |= h->writers(h->context, op, o->array->memory.bytes, o->array->memory.size);
    return op->flags & MYCEL_CALL_STORED_POINTERS ? writers | POLLED_WRITER_HOST : writers;
}

static void warn_once(struct poll_watch *w)
{
    char text[ARRAY_WHY_SIZE];
    if (w->has_warned || !w->hooks->warn) return;
    w->has_warned = true;
    snprintf(text, sizeof text,
             "kernel %s keeps waiting: it polls memory that doesn't change. All streams are one queue, so no later "
             "copy or launch can release it",
             w->op->code->bundle.signature.name);
    w->hooks->warn(w->hooks->context, ARRAY_WARNING_URGENT, text);
}

static void judge_window(struct poll_watch *w, bool is_steady)
{
    const struct poll_window *seen = &w->window;
    const unsigned writers = find_writers(w);
    const bool is_queued = writers & POLLED_WRITER_QUEUED;
    const bool is_still = !seen->has_changed && !(writers & POLLED_WRITER_HOST);
    const bool is_stuck = is_steady && is_still && !(seen->has_fence && seen->has_progressed);
    const bool looks_stuck = is_queued || (is_still && !seen->has_progressed);
    w->is_deadlocked = is_stuck && (is_queued || !w->hooks->writers);
    if (w->is_deadlocked) return;
    if ((is_stuck || looks_stuck) && array_clock_ns() - w->began_ns > SUSPICION_NS) warn_once(w);
}

void poll_watch_begin(struct poll_watch *w, const struct array_operation *op, const struct array_engine_hooks *hooks)
{
    w->op = op;
    w->hooks = hooks;
    w->began_ns = array_clock_ns();
    w->next_window_ns = w->began_ns + INTERVAL_NS;
    w->has_warned = w->is_deadlocked = false;
}

static void open_window(struct poll_watch *w)
{
    window = memset(&w->window, 0, sizeof w->window);
    w->rounds_left = WINDOW_ROUNDS;
    kernel_cpu_tracer = note_poll;
}

// The hooks take locks, so no signal's handler may leave the job meanwhile.
static void close_window(struct poll_watch *w, bool is_steady)
{
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    judge_window(w, is_steady);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    w->next_window_ns = array_clock_ns() + INTERVAL_NS;
    if (w->is_deadlocked) array_cores_leave();
}

void poll_watch_end_round(struct poll_watch *w, bool has_progressed, bool is_steady)
{
    if (!w->rounds_left) {
        if (array_clock_ns() > w->next_window_ns) open_window(w);
        return;
    }
    w->window.has_progressed |= has_progressed;
    if (!--w->rounds_left) close_window(w, is_steady);
}

void poll_watch_end(struct poll_watch *w)
{
    kernel_cpu_tracer = NULL;
    w->rounds_left = 0;
}
