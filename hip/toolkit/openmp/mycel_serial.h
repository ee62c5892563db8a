// Start-up code for a file that is compiled without its OpenMP directives, since we can't build them. Its `atomic` and
// `critical` sections exclude nobody, so the teams of the program's other files get one thread, too.
#pragma once
#pragma clang system_header

#define MYCEL_LIMITS_TEAMS
#define MYCEL_IN_PROGRAM __attribute__((weak, visibility("hidden")))

extern int mycel_serial_dprintf(int, const char *, ...) __asm__("dprintf");
// libgomp's name for Fortran, since this file takes the place of the one for C.
extern void mycel_serial_set_threads(const int *) __asm__("omp_set_num_threads_") __attribute__((weak));
MYCEL_IN_PROGRAM void mycel_serial_ask(int count) __asm__("mycel_omp_refuse_threads");
MYCEL_IN_PROGRAM void mycel_serial_ask_for_all(int count) __asm__("omp_set_num_threads");
MYCEL_IN_PROGRAM int mycel_serial_count(void) __asm__("omp_get_max_threads");

// The adapter calls this for a clause `num_threads`.
void mycel_serial_ask(int count)
{
    static int said;
    if (count > 1 && !__atomic_exchange_n(&said, 1, __ATOMIC_RELAXED))
        mycel_serial_dprintf(2, "mycel: OpenMP: the program asks for %d threads and gets one, since a file of it was "
                                "built without its directives\n", count);
}

void mycel_serial_ask_for_all(int count) { mycel_serial_ask(count); }

int mycel_serial_count(void) { return 1; }

// For objects of g++, which call libgomp without the adapter. The setting is the calling thread's alone.
__attribute__((constructor(101))) static void mycel_serial_start(void)
{
    const int one = 1;
    if (mycel_serial_set_threads) mycel_serial_set_threads(&one);
}
