#include "hip/arrays/cores/signals.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

enum { ENTRIES = 16, ENTRY_FLAGS = SA_SIGINFO | SA_ONSTACK | SA_NODEFER };
static const unsigned FOREIGN_FLAGS = SA_SIGINFO | SA_RESETHAND | SA_NODEFER;  // that `enter` obeys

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

static bool is_function(const struct sigaction *action)
{
    return action->sa_handler != SIG_DFL && action->sa_handler != SIG_IGN;
}

static void pass_on(const struct sigaction *earlier, int number, siginfo_t *info, void *context)
{
    if (!is_function(earlier)) {
        sigaction(number, earlier, NULL);
        // A fault comes again when its instruction is repeated.
        if (info->si_code <= 0 || number == SIGTRAP) raise(number);
    } else if (earlier->sa_flags & SA_SIGINFO) {
        earlier->sa_sigaction(number, info, context);
    } else {
        earlier->sa_handler(number);
    }
}

static void enter(uint32_t entry, int number, siginfo_t *info, void *context);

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

static bool is_same_action(const struct sigaction *a, const struct sigaction *b)
{
    if (a->sa_handler != b->sa_handler || (a->sa_flags ^ b->sa_flags) & FOREIGN_FLAGS) return false;
    for (int number = 1; number < NSIG; number++)  // the rest of a mask's bytes is undefined
        if (sigismember(&a->sa_mask, number) != sigismember(&b->sa_mask, number)) return false;
    return true;
}

// The entry point that passes signals on to this handler. ENTRIES: all are taken.
static uint32_t entry_for(struct replaced *r, const struct sigaction *foreign)
{
    for (uint32_t entry = 0; entry < ENTRIES; entry++)
        if (r->is_set[entry] && is_same_action(&r->actions[entry], foreign)) return entry;
    if (r->taken >= ENTRIES) return ENTRIES;
    const uint32_t entry = r->taken++;
    if (entry >= ENTRIES) return ENTRIES;
    r->actions[entry] = *foreign;
    r->is_set[entry] = true;
    return entry;
}

static void install(int number, uint32_t entry)
{
    sigaction(number, &(struct sigaction){.sa_sigaction = entries[entry], .sa_flags = ENTRY_FLAGS}, NULL);
}

// Does what Linux would have done before it called the foreign handler. The handler's return restores the mask.
static void obey_flags(int number, struct replaced *r, const struct sigaction *foreign)
{
    sigset_t blocked = foreign->sa_mask;
    if (!(foreign->sa_flags & SA_NODEFER)) sigaddset(&blocked, number);
    pthread_sigmask(SIG_BLOCK, &blocked, NULL);
    if (!(foreign->sa_flags & SA_RESETHAND)) return;
    // The handler may let the program go on, so kernels' faults must still come here.
    const uint32_t entry = entry_for(r, &(struct sigaction){.sa_handler = SIG_DFL});
    if (entry < ENTRIES)
        install(number, entry);
    else
        signal(number, SIG_DFL);
}

static void enter(uint32_t entry, int number, siginfo_t *info, void *context)
{
    if (own_handler(number, info)) return;
    struct replaced *r = replaced;
    while (r < replaced + SIGNALS && signals[r - replaced] != number) r++;
    if (r == replaced + SIGNALS) return;
    const struct sigaction *foreign = &r->actions[entry];
    struct sigaction present;
    // Flags have no effect on a handler that a later one calls as a function.
    const bool is_called_by_linux = !sigaction(number, NULL, &present) && present.sa_sigaction == entries[entry];
    if (is_called_by_linux && is_function(foreign)) obey_flags(number, r, foreign);
    pass_on(foreign, number, info, context);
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
    if (entry < ENTRIES) install(number, entry);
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
