// Handlers of faults beside those of other libraries. SIGTRAP stands for all five, since cmocka leaves it alone.
#include "unit_test.h"

#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hip/arrays/cores/signals.h"

static char trace[16];  // a message for each handler that ran
static bool is_own_fault;
static struct sigaction before_chaining;

static void note(char message)
{
    const size_t size = strlen(trace);
    if (size + 1 < sizeof trace) trace[size] = message;
}

static bool own(int number, const siginfo_t *info)
{
    if (is_own_fault) note(info->si_signo == SIGTRAP ? 'o' : '?');
    return is_own_fault;
}

static void oldest(int number)
{
    note('a');
}

// As a virtual machine's or a crash reporter's does.
static void chaining(int number, siginfo_t *info, void *context)
{
    note('c');
    if (strlen(trace) < 8) before_chaining.sa_sigaction(number, info, context);
}

static const char *handlers_of(bool is_own)
{
    memset(trace, 0, sizeof trace);
    is_own_fault = is_own;
    raise(SIGTRAP);
    return trace;
}

static void foreign_faults_reach_each_handler_once(void **state)
{
    signal(SIGTRAP, oldest);
    array_signals_claim(own);
    assert_string_equal(handlers_of(true), "o");
    assert_string_equal(handlers_of(false), "a");
    for (int round = 0; round < 100; round++) {  // more often than there are entry points
        sigaction(SIGTRAP, &(struct sigaction){.sa_sigaction = chaining, .sa_flags = SA_SIGINFO}, &before_chaining);
        array_signals_claim(own);
        assert_string_equal(handlers_of(true), "o");
        assert_string_equal(handlers_of(false), "ca");
        sigaction(SIGTRAP, &before_chaining, NULL);  // the library is unloaded
        assert_string_equal(handlers_of(false), "a");
    }
}

static void a_handler_that_signal_restores_gets_its_flags_back(void **state)
{
    struct sigaction present;
    array_signals_claim(own);
    signal(SIGTRAP, signal(SIGTRAP, SIG_DFL));
    array_signals_claim(own);
    sigaction(SIGTRAP, NULL, &present);
    assert_true(present.sa_flags & SA_SIGINFO && present.sa_flags & SA_ONSTACK);
    assert_string_equal(handlers_of(true), "o");
}

static int notes;  // a pipe to the parent

static void tell_mask(int number)
{
    sigset_t blocked;
    pthread_sigmask(SIG_BLOCK, NULL, &blocked);
    const char message = (char)('0' + sigismember(&blocked, SIGTRAP) + 2 * sigismember(&blocked, SIGUSR1));
    if (write(notes, &message, 1) != 1) _exit(1);
}

// A child sets the action, and gets two foreign signals. Returns the handlers' notes, and then how it ended.
static void run_child(const struct sigaction *action, bool is_chained, bool claims, char told[static 16])
{
    int ends[2], status;
    assert_int_equal(pipe(ends), 0);
    const pid_t child = fork();
    if (!child) {
        notes = ends[1];
        is_own_fault = false;
        setrlimit(RLIMIT_CORE, &(struct rlimit){0});
        signal(SIGTRAP, tell_mask);  // the same function, with other flags
        if (claims) array_signals_claim(own);
        sigaction(SIGTRAP, action, NULL);
        if (claims) array_signals_claim(own);
        if (is_chained)
            sigaction(SIGTRAP, &(struct sigaction){.sa_sigaction = chaining, .sa_flags = SA_SIGINFO}, &before_chaining);
        if (claims) array_signals_claim(own);
        (void)handlers_of(false);
        if (claims && strcmp(handlers_of(true), "o") != 0) _exit(1);
        (void)handlers_of(false);
        _exit(0);
    }
    close(ends[1]);
    assert_int_equal(waitpid(child, &status, 0), child);
    const ssize_t size = read(ends[0], told, 8);
    assert_in_range(size, 1, 8);
    snprintf(told + size, 8, " %d", WIFSIGNALED(status) ? -WTERMSIG(status) : WEXITSTATUS(status));
    close(ends[0]);
}

// Linux itself is the reference: the same child without a claim.
static void a_replaced_handler_keeps_its_flags_and_mask(void **state)
{
    static const unsigned flags[] = {0, SA_RESETHAND, SA_NODEFER, SA_RESETHAND | SA_NODEFER};
    for (uint32_t way = 0; way < 16; way++) {
        struct sigaction action = {.sa_handler = tell_mask, .sa_flags = (int)flags[way % 4]};
        char expected[16], found[16];
        if (way & 4) sigaddset(&action.sa_mask, SIGUSR1);
        run_child(&action, way & 8, false, expected);
        run_child(&action, way & 8, true, found);
        assert_string_equal(found, expected);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(foreign_faults_reach_each_handler_once),
        cmocka_unit_test(a_handler_that_signal_restores_gets_its_flags_back),
        cmocka_unit_test(a_replaced_handler_keeps_its_flags_and_mask),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
