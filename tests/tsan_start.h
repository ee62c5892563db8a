// ThreadSanitizer before any library's constructors. Zig links its runtime without the usual preinit hook, and libzmq
// brings libstdc++, whose constructors call intercepted functions first: the program would crash before main.
//
// libzmq itself is not instrumented: what its queues order, ThreadSanitizer cannot see, so its own accesses are left
// out.
#ifndef TESTS_TSAN_START_H
#define TESTS_TSAN_START_H

#if defined(__has_feature)
#if __has_feature(thread_sanitizer)
void __tsan_init(void);
// A program may define it. It runs first, so it can't be instrumented, or call an intercepted function.
__attribute__((weak)) void tsan_prepare(char **words, char **variables);

__attribute__((disable_sanitizer_instrumentation)) static void start_tsan(int count, char **words, char **variables)
{
    (void)count;
    if (tsan_prepare) tsan_prepare(words, variables);
    __tsan_init();
}
__attribute__((section(".preinit_array"), used)) static void (*const tsan_start)(int, char **, char **) = start_tsan;

const char *__tsan_default_suppressions(void);
__attribute__((weak)) const char *__tsan_default_suppressions(void)
{
    return "race:libzmq.so\n"
           "race:libstdc++.so\n"
           "race:crypto_secretbox_open_detached\n";  // CURVE, in libzmq's I/O thread
}
#endif
#endif

#endif
