#include "hip/gpu/driver_lifetime.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

enum { CALL_PATIENCE_MS = 1000, REFUSAL_DELAY_MS = 3000 };

static _Atomic pid_t owners[2];  // of NVIDIA's driver and of AMD's; 0: it isn't initialised
static _Atomic unsigned calls;   // that are under way
static _Atomic bool has_shown_devices[2];
static _Atomic bool has_ended;
static _Thread_local bool is_refused_at_once;

// A refusal interrupts work that the exit has given up. The process should end before another thread reports that as a
// failure, and changes the status. But an older exit handler may wait for this thread, so the delay has a limit.
static void delay_refusal(void)
{
    if (!is_refused_at_once) (void)poll(NULL, 0, REFUSAL_DELAY_MS);
    is_refused_at_once = true;
}

bool driver_call_begin(void)
{
    calls++;
    return !has_ended;
}

int driver_call_end(int error)
{
    calls--;
    if (error && has_ended) delay_refusal();
    return error;
}

static void end_calls(void)
{
    if (owners[false] != getpid() && owners[true] != getpid()) return;
    if (atomic_exchange(&has_ended, true)) return;
    is_refused_at_once = true;
    for (int waited_ms = 0; calls && waited_ms < CALL_PATIENCE_MS; waited_ms++) (void)poll(NULL, 0, 1);
}

void driver_lifetime_begin(bool amd, bool shows_devices)
{
    pid_t none = 0;
    if (shows_devices) has_shown_devices[amd] = true;
    if (atomic_compare_exchange_strong(&owners[amd], &none, getpid())) (void)atexit(end_calls);
}

bool driver_has_shown_devices(bool amd)
{
    return has_shown_devices[amd];
}

bool driver_is_inherited(bool amd)
{
    const pid_t owner = owners[amd];
    return owner && owner != getpid();
}

bool driver_has_ended(void)
{
    return has_ended;
}

bool driver_is_out_of_reach(bool amd)
{
    return has_shown_devices[amd] && (driver_is_inherited(amd) || has_ended);
}
