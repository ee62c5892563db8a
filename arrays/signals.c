#include "arrays/signals.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

enum { ENTRIES = 16, ENTRY_FLAGS = SA_SIGINFO | SA_ONSTACK | SA_NODEFER };

static const int signals[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP};
enum { SIGNALS = sizeof signals / sizeof *signals };

// The handlers that one signal had, by entry point. An element never changes once it is set.
struct replaced {
    _Atomic uint32_t taken;
    _Atomic bool is_set[ENTRIES];
    struct sigaction actions[ENTRIES];
};

static array_signal_handler *_Atomic own_handler;
static struct replaced replaced[SIGNALS];

static void pass_on(const struct sigaction *earlier, int number, siginfo_t *info, void *context)
{
    if (earlier->sa_handler == SIG_DFL || earlier->sa_handler == SIG_IGN) {
        sigaction(number, earlier, NULL);
        // A fault comes again when its instruction is repeated.
        if (info->si_code <= 0 || number == SIGTRAP) raise(number);
    } else if (earlier->sa_flags & SA_SIGINFO) {
        earlier->sa_sigaction(number, info, context);
    } else {
        earlier->sa_handler(number);
    }
}

static void enter(uint32_t entry, int number, siginfo_t *info, void *context)
{
    if (own_handler(number, info)) return;
    for (uint32_t i = 0; i < SIGNALS; i++)
        if (signals[i] == number) pass_on(&replaced[i].actions[entry], number, info, context);
}

// A handler has no argument that could name its entry, so each needs a function.
#define FOR_EACH_ENTRY(X) X(0) X(1) X(2) X(3) X(4) X(5) X(6) X(7) X(8) X(9) X(10) X(11) X(12) X(13) X(14) X(15)
#define DEFINE_ENTRY(k)                                               \
    static void enter_##k(int number, siginfo_t *info, void *context) \
    {                                                                 \
        enter(k, number, info, context);                              \
    }
#define LIST_ENTRY(k) enter_##k,
FOR_EACH_ENTRY(DEFINE_ENTRY)
static void (*const entries[ENTRIES])(int, siginfo_t *, void *) = {FOR_EACH_ENTRY(LIST_ENTRY)};

// The entry point that passes signals on to this handler. ENTRIES: all are taken.
static uint32_t entry_for(struct replaced *r, const struct sigaction *foreign)
{
    for (uint32_t entry = 0; entry < ENTRIES; entry++)
        if (r->is_set[entry] && r->actions[entry].sa_handler == foreign->sa_handler) return entry;
    if (r->taken >= ENTRIES) return ENTRIES;
    const uint32_t entry = r->taken++;
    if (entry >= ENTRIES) return ENTRIES;
    r->actions[entry] = *foreign;
    r->is_set[entry] = true;
    return entry;
}

static void claim_signal(int number, struct replaced *r)
{
    struct sigaction present;
    if (sigaction(number, NULL, &present)) return;
    uint32_t entry = 0;
    while (entry < ENTRIES && present.sa_sigaction != entries[entry]) entry++;
    const bool is_ours = entry < ENTRIES;
    // signal() restores a handler without its flags.
    if (is_ours && (present.sa_flags & ENTRY_FLAGS) == ENTRY_FLAGS) return;
    if (!is_ours) entry = entry_for(r, &present);
    if (entry == ENTRIES) return;
    sigaction(number, &(struct sigaction){.sa_sigaction = entries[entry], .sa_flags = ENTRY_FLAGS}, NULL);
}

void array_signals_claim(array_signal_handler *handler)
{
    own_handler = handler;
    for (uint32_t i = 0; i < SIGNALS; i++) claim_signal(signals[i], &replaced[i]);
}

void array_signals_fill_others(sigset_t *set)
{
    sigfillset(set);
    for (uint32_t i = 0; i < SIGNALS; i++) sigdelset(set, signals[i]);
}

bool array_signals_are_blocked(void)
{
    sigset_t blocked;
    if (pthread_sigmask(SIG_BLOCK, NULL, &blocked)) return true;
    for (uint32_t i = 0; i < SIGNALS; i++)
        if (sigismember(&blocked, signals[i])) return true;
    return false;
}
