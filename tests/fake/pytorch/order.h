// The race detector: vector clocks over the streams' accesses to memory (Fidge 1988, Mattern 1989).
//
// Invariants:
// 1. Each access gets the next tick of its stream. It precedes all that has a clock with this tick or a later one.
// 2. An access is open until any thread of the host has waited for it. It then precedes all later accesses.
// 3. Two accesses race if they overlap, one of them writes, and the earlier one is open and doesn't precede the other.
//
// The fake GPUs can't find these faults:
//   - A missing order between the host's threads. Once any thread has waited for an access, that access precedes the
//     later work of all threads. A clock for each thread would report every correct hand-over, since the runtime
//     can't see locks, queues and futures. So another thread's wait, or an allocator's query of an event, can hide
//     one. Call `torch.cuda._sleep` before the first access: no wait for it can end while its stream is busy.
//   - Wrong numbers that follow from a race, since work is computed when it is queued. Check `races()`.
//   - Faults with NCCL, cuDNN, Triton, CUDA graphs, callbacks on streams, memory shared between processes, or AMD's
//     GPUs. None of these runs, nor does an operator without a CPU kernel, such as those of `SyncBatchNorm`.
//
// An access covers all bytes from a tensor's first element to its last, so interleaved views on two streams are a
// false race. Operators need the GIL, unlike real ones.
#ifndef TESTS_FAKE_PYTORCH_ORDER_H
#define TESTS_FAKE_PYTORCH_ORDER_H

#include <chrono>
#include <map>
#include <string>

using Time = std::chrono::steady_clock;
struct Stream;

// A point in a stream's work.
struct Clock {
    std::map<const Stream *, long> ticks;  // of each stream's last access before this point
    Time::time_point reached_at;           // when a real GPU would get here

    void join(const Clock &other);
};

struct Stream {
    int device;
    std::string name;  // for reports
    Clock end;         // of all that was queued
};

struct Range {
    char *begin;
    size_t size;

    bool overlaps(Range other) const;
    bool contains(Range other) const;
};

enum class Use { READ, WRITE };

// Records an access, and reports its race if it has one.
void order_access(Stream &stream, Range range, Use use, const char *operation);

// The same for the pinned memory of an asynchronous copy that has just been made. The host must leave that memory alone
// while the access is open: a destination reads as 0xff (NaN or -1) meanwhile, and a change of a source is a race.
void order_hold_pinned(Stream &stream, Range range, Use use);
// Ends such holds early, for a further copy of that memory.
void order_release_pinned(Range range);

// Closes the accesses before a point that the host has waited for.
void order_close(const Clock &reached);

#endif
