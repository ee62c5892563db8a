#include "tests/fake/pytorch/order.h"

#include <algorithm>
#include <cstring>
#include <deque>
#include <list>

#include "tests/fake/pytorch/runtime.h"

struct Access {
    const Stream *stream;
    long tick;
    Range range;
    Use use;
    std::string operation;
};

// Pinned memory that a copy still owns.
struct Hold {
    Access access;
    std::string bytes;  // that were copied
};

static auto &open_accesses = *new std::list<Access>;
static auto &holds = *new std::list<Hold>;
static auto &races = *new std::deque<std::string>;  // Its texts never move, so fake_race can hand them out.

void Clock::join(const Clock &other)
{
    for (const auto &[stream, tick] : other.ticks) ticks[stream] = std::max(ticks[stream], tick);
    reached_at = std::max(reached_at, other.reached_at);
}

bool Range::overlaps(Range other) const
{
    return begin < other.begin + other.size && other.begin < begin + size;
}

bool Range::contains(Range other) const
{
    return begin <= other.begin && other.begin + other.size <= begin + size;
}

static bool precedes(const Access &access, const Clock &point)
{
    const auto found = point.ticks.find(access.stream);
    return found != point.ticks.end() && found->second >= access.tick;
}

static std::string describe(const Access &access)
{
    const char *use = access.use == Use::WRITE ? "a write by " : "a read by ";
    return use + access.operation + " on " + access.stream->name;
}

// A loop repeats its race, which is printed only once.
static void report(const std::string &later, const Access &earlier)
{
    const std::string text = later + " isn't ordered after " + describe(earlier);
    if (std::find(races.begin(), races.end(), text) == races.end()) fprintf(stderr, "RACE: %s\n", text.c_str());
    races.push_back(text);
}

void order_access(Stream &stream, Range range, Use use, const char *operation)
{
    const Access access = {&stream, ++stream.end.ticks[&stream], range, use, operation};
    for (const Access &earlier : open_accesses) {
        const bool one_writes = use == Use::WRITE || earlier.use == Use::WRITE;
        if (one_writes && range.overlaps(earlier.range) && !precedes(earlier, stream.end)) {
            report(describe(access), earlier);
            break;
        }
    }
    // The list stays short without losing a race: whatever races with these also races with the new access.
    open_accesses.remove_if([&](const Access &earlier) {
        const bool is_as_strong = use == Use::WRITE || earlier.use == Use::READ;
        return is_as_strong && range.contains(earlier.range) && precedes(earlier, stream.end);
    });
    open_accesses.push_back(access);
}

void order_hold_pinned(Stream &stream, Range range, Use use)
{
    order_access(stream, range, use, "memcpy");
    holds.push_back({open_accesses.back(), std::string(range.begin, range.size)});
    if (use == Use::WRITE) memset(range.begin, 0xff, range.size);
}

template <class Predicate> static void release_holds(Predicate is_due)
{
    holds.remove_if([&](const Hold &hold) {
        const Range range = hold.access.range;
        if (!is_due(hold.access)) return false;
        if (hold.access.use == Use::WRITE)
            memcpy(range.begin, hold.bytes.data(), range.size);
        else if (memcmp(range.begin, hold.bytes.data(), range.size) != 0)
            report("the host's write to pinned memory", hold.access);
        return true;
    });
}

void order_release_pinned(Range range)
{
    release_holds([&](const Access &access) { return access.range.overlaps(range); });
}

void order_close(const Clock &reached)
{
    const auto is_done = [&](const Access &access) { return precedes(access, reached); };
    release_holds(is_done);
    open_accesses.remove_if(is_done);
}

// Null after the last one.
EXPORT const char *fake_race(size_t index)
{
    Lock lock;
    return index < races.size() ? races[index].c_str() : nullptr;
}
