// Algorithms of our back end for Thrust, as launches of kernels.h. Thrust builds all its others from these. Each waits
// for its end, as CUDA's do. In a kernel they don't compile, and thrust::seq takes their place.
#pragma once
#pragma GCC system_header
#include <mycel_thrust/kernels.h>
#include <thrust/detail/seq.h>
#include <thrust/functional.h>
#include <thrust/system/detail/sequential/set_operations.h>
#include <thrust/system_error.h>
#include <thrust/type_traits/is_trivially_relocatable.h>

#include <functional>
#include <iterator>
#include <vector>

namespace mycel_thrust {
template <class It> using value_of = typename std::remove_cv<typename std::iterator_traits<It>::value_type>::type;

template <class T> struct buffer {
    T *at;
    explicit buffer(long n) { check(mycel_host_allocate((void **)&at, (size_t)n * sizeof(T))); }
    buffer(const buffer &) = delete;
    ~buffer() { (void)mycel_host_free_async(at); }
};

template <class F> void run(long threads, F work)
{
    launch(threads, work);
    check(mycel_host_wait());
}

// ---- copies ----

template <class In, class Out>
using is_bytewise = std::integral_constant<bool, THRUST_NS_QUALIFIER::is_indirectly_trivially_relocatable_to<In, Out>::value>;

template <class In, class Out, class Policy> void copy(Policy &, In first, long n, Out result, std::true_type)
{
    if (n > 0) copy_bytes(raw(&*result), raw(&*first), (size_t)n * sizeof(value_of<In>));
    check(mycel_host_wait());
}
template <class D, class In, class Out>
void copy(THRUST_NS_QUALIFIER::cuda::execution_policy<D> &, In first, long n, Out result, std::false_type)
{
    run(n, assign<In, Out>{first, result});
}
// The host converts, since a std::vector<bool> or a list is no range for a kernel.
template <class In, class Out>
void copy(THRUST_NS_QUALIFIER::cuda::to_device &, In first, long n, Out result, std::false_type)
{
    struct item { value_of<In> value; };
    std::vector<item> staged;
    for (long i = 0; i < n; i++, ++first) staged.push_back(item{*first});
    buffer<value_of<In>> there(n);
    copy_bytes(there.at, staged.data(), staged.size() * sizeof(item));
    THRUST_NS_QUALIFIER::cuda::tag device;
    mycel_thrust::copy(device, there.at, n, result, is_bytewise<value_of<In> *, Out>());
}
template <class In, class Out> Out copy_to_host(In first, long n, Out result, std::false_type)
{
    typedef value_of<In> T;
    struct item { alignas(T) char bytes[sizeof(T)]; };
    buffer<T> there(n);
    std::vector<item> staged(n);
    THRUST_NS_QUALIFIER::cuda::tag device;
    mycel_thrust::copy(device, first, n, there.at, is_bytewise<In, T *>());
    copy_bytes(staged.data(), there.at, staged.size() * sizeof(item));
    for (item &one : staged) *result = *reinterpret_cast<T *>(one.bytes), ++result;
    return result;
}
template <class In, class Out> Out copy_to_host(In first, long n, Out result, std::true_type yes)
{
    return mycel_thrust::copy(yes, first, n, result, yes), result + n;
}
template <class In> long count(In first, In last, std::true_type) { return last - first; }
template <class In> long count(In first, In last, std::false_type) { return std::distance(first, last); }

// ---- sums ----

template <class In, class T, class F> T reduce(In first, long n, T seed, F f)
{
    if (n <= 0) return seed;
    buffer<T> sums(runs(n) + 1), others(runs(runs(n) + 1));
    T *from = sums.at, *to = others.at;
    copy_bytes(from, &seed, sizeof seed);
    launch(runs(n), fold_run<In, T, F>{first, n, from + 1, {f}});
    for (n = runs(n) + 1; n > 1; n = runs(n), std::swap(from, to)) launch(runs(n), fold_run<T *, T, F>{from, n, to, {f}});
    copy_bytes(&seed, from, sizeof seed);
    return seed;
}

// `seed` may be null unless the scan is exclusive.
template <bool is_exclusive, class T, class In, class Out, class F>
void scan(In first, long n, Out result, const T *seed, F f)
{
    if (n <= 0) return;
    buffer<T> carries(runs(n));
    T *const known = carries.at + !seed;
    if (seed) copy_bytes(known, seed, sizeof *seed);
    launch(runs(n) - 1, fold_run<In, T, F>{first, n, carries.at + 1, {f}});
    if (runs(n) > 1) mycel_thrust::scan<false, T>(known, runs(n) - !seed, known, (const T *)nullptr, f);
    run(runs(n), scan_run<In, Out, T, F, is_exclusive>{first, result, n, carries.at, seed != nullptr, {f}});
}

// ---- orders ----

// The comparison for keys of type T. As in Thrust's own back ends, `less` and `greater` order floats by their bits.
template <class T, class Less> struct order {
    template <template <class> class F> static constexpr bool is()
    {
        return std::is_same<Less, F<T>>::value || std::is_same<Less, F<void>>::value;
    }
    static constexpr bool ascends = is<THRUST_NS_QUALIFIER::less>() || is<std::less>();
    static constexpr bool descends = is<THRUST_NS_QUALIFIER::greater>() || is<std::greater>();
    static constexpr bool is_total = std::is_arithmetic<T>::value && (ascends || descends);
    static Less choose(Less less, std::false_type) { return less; }
    static by_bits<T, descends> choose(Less, std::true_type) { return {}; }
    static auto of(Less less) { return choose(less, std::integral_constant<bool, is_total && std::is_floating_point<T>::value>()); }
};

// A flag for each piece of a merge (kernels.h).
struct tear_flags : buffer<bool> {
    size_t count;
    explicit tear_flags(long n) : buffer(n), count(n) { check(mycel_host_fill(at, count, 0, count, 1)); }
    bool has_any() const
    {
        std::vector<char> flags(count);
        copy_bytes(flags.data(), at, count);
        return flags != std::vector<char>(count);
    }
};

// Returns the one of the two that has the sorted elements.
template <bool may_tear, bool is_serial, class T, class Less> T *sort_once(T *from, T *to, long n, Less less, bool *tears)
{
    launch(runs(n), sort_run<T, Less>{from, n, {less}});
    for (long width = RUN; width < n; width *= 2, std::swap(from, to))
        launch(is_serial ? (n - 1) / (2 * width) + 1 : runs(n),
               merge_rows<T, Less, may_tear, is_serial>{from, to, n, width, tears, {less}});
    return from;
}
// `fetch` puts the input into `from`. Every element stays, whatever `less` answers.
template <bool may_tear, class T, class Less, class Fetch> T *sort(T *from, T *to, long n, Less less, Fetch fetch)
{
    const tear_flags tears(may_tear ? runs(n) : 0);
    fetch();
    T *const sorted = mycel_thrust::sort_once<may_tear, false>(from, to, n, less, tears.at);
    if (!tears.has_any()) return sorted;
    fetch();
    return mycel_thrust::sort_once<false, may_tear>(from, to, n, less, tears.at);
}
template <class Keys, class Less> void sort_keys(Keys keys, long n, Less less)
{
    typedef value_of<Keys> T;
    typedef order<T, Less> Order;
    buffer<T> one(n), other(n);
    THRUST_NS_QUALIFIER::cuda::tag device;
    const auto fetch = [&]() __host__ { mycel_thrust::copy(device, keys, n, one.at, is_bytewise<Keys, T *>()); };
    T *const sorted = mycel_thrust::sort<!Order::is_total>(one.at, other.at, n, Order::of(less), fetch);
    mycel_thrust::copy(device, sorted, n, keys, is_bytewise<T *, Keys>());
}
template <class Keys, class Values, class Less> void sort_entries(Keys keys, long n, Values values, Less less)
{
    typedef entry<value_of<Keys>, value_of<Values>> E;
    typedef order<value_of<Keys>, Less> Order;
    buffer<E> one(n), other(n);
    const auto fetch = [&]() __host__ { launch(n, move_entry<Keys, Values, E, true>{keys, values, one.at}); };
    const by_key<decltype(Order::of(less))> compare{{Order::of(less)}};
    E *const sorted = mycel_thrust::sort<!Order::is_total>(one.at, other.at, n, compare, fetch);
    run(n, move_entry<Keys, Values, E, false>{keys, values, sorted});
}

template <class A, class B, class Out, class Less> void merge(A a, long a_count, B b, long b_count, Out result, Less less)
{
    typedef typename std::conditional<std::is_same<value_of<A>, value_of<B>>::value, value_of<A>, void>::type T;
    auto compare = order<T, Less>::of(less);
    const tear_flags tears(runs(a_count + b_count));
    run(tears.count, merge_ranges<A, B, Out, decltype(compare), false>{a, b, result, a_count, b_count, tears.at, {compare}});
    if (tears.has_any())
        run(1, merge_ranges<A, B, Out, decltype(compare), true>{a, b, result, a_count, b_count, tears.at, {compare}});
}

template <class Algorithm, class A, class B, class Out, class Less>
Out combine(A a, A a_end, B b, B b_end, Out result, Less less)
{
    buffer<long> count(1);
    run(1, combine_sets<Algorithm, A, B, Out, Less>{a, a_end, b, b_end, result, less, count.at});
    return result + load(count.at);
}
}

// ---- as Thrust calls them ----

THRUST_NAMESPACE_BEGIN
namespace system { namespace cuda {
#define MYCEL_ALGORITHM(...) template <class D, __VA_ARGS__> __host__ __device__

MYCEL_ALGORITHM(class In, class N, class F) In for_each_n(execution_policy<D> &, In first, N n, F f)
{
    return mycel_thrust::run((long)n, mycel_thrust::visit<In, F>{first, {f}}), n > 0 ? first + n : first;
}
MYCEL_ALGORITHM(class In, class F) In for_each(execution_policy<D> &policy, In first, In last, F f)
{
    return cuda::for_each_n(policy, first, last - first, f);
}

MYCEL_ALGORITHM(class In, class N, class Out) Out copy_n(execution_policy<D> &policy, In first, N n, Out result)
{
    return mycel_thrust::copy(policy, first, (long)n, result, mycel_thrust::is_bytewise<In, Out>()), result + n;
}
MYCEL_ALGORITHM(class In, class Out) Out copy(execution_policy<D> &policy, In first, In last, Out result)
{
    return cuda::copy_n(policy, first, last - first, result);
}
template <class In, class N, class Out> __host__ __device__ Out copy_n(to_device &policy, In first, N n, Out result)
{
    return mycel_thrust::copy(policy, first, (long)n, result, mycel_thrust::is_bytewise<In, Out>()), result + n;
}
template <class In, class Out> __host__ __device__ Out copy(to_device &policy, In first, In last, Out result)
{
    typedef std::is_convertible<typename thrust::iterator_traversal<In>::type, random_access_traversal_tag> subtracts;
    return cuda::copy_n(policy, first, mycel_thrust::count(first, last, subtracts()), result);
}
template <class In, class N, class Out> __host__ __device__ Out copy_n(to_host &, In first, N n, Out result)
{
    return mycel_thrust::copy_to_host(first, (long)n, result, mycel_thrust::is_bytewise<In, Out>());
}
template <class In, class Out> __host__ __device__ Out copy(to_host &policy, In first, In last, Out result)
{
    return cuda::copy_n(policy, first, last - first, result);
}

MYCEL_ALGORITHM(class In, class T, class F) T reduce(execution_policy<D> &, In first, In last, T seed, F f)
{
    return mycel_thrust::reduce(first, last - first, seed, f);
}
MYCEL_ALGORITHM(class In, class Out, class F) Out inclusive_scan(execution_policy<D> &, In first, In last, Out result, F f)
{
    const mycel_thrust::value_of<In> *const none = nullptr;
    return mycel_thrust::scan<false>(first, last - first, result, none, f), result + (last - first);
}
MYCEL_ALGORITHM(class In, class Out, class T, class F)
Out exclusive_scan(execution_policy<D> &, In first, In last, Out result, T seed, F f)
{
    return mycel_thrust::scan<true>(first, last - first, result, &seed, f), result + (last - first);
}

MYCEL_ALGORITHM(class Keys, class Less) void stable_sort(execution_policy<D> &, Keys first, Keys last, Less less)
{
    mycel_thrust::sort_keys(first, last - first, less);
}
MYCEL_ALGORITHM(class Keys, class Values, class Less)
void stable_sort_by_key(execution_policy<D> &, Keys first, Keys last, Values values, Less less)
{
    mycel_thrust::sort_entries(first, last - first, values, less);
}
MYCEL_ALGORITHM(class A, class B, class Out, class Less)
Out merge(execution_policy<D> &, A a, A a_end, B b, B b_end, Out result, Less less)
{
    mycel_thrust::merge(a, a_end - a, b, b_end - b, result, less);
    return result + ((a_end - a) + (b_end - b));
}

#define MYCEL_SET_ALGORITHM(name)                                                                  \
    struct sequential_##name {                                                                     \
        template <class... Arguments> static __device__ auto run(Arguments... all)                 \
        {                                                                                          \
            thrust::detail::seq_t policy;                                                          \
            return thrust::system::detail::sequential::name(policy, all...);                       \
        }                                                                                          \
    };                                                                                             \
    MYCEL_ALGORITHM(class A, class B, class Out, class Less)                                       \
    Out name(execution_policy<D> &, A a, A a_end, B b, B b_end, Out result, Less less)             \
    {                                                                                              \
        return mycel_thrust::combine<sequential_##name>(a, a_end, b, b_end, result, less);         \
    }
MYCEL_SET_ALGORITHM(set_difference)
MYCEL_SET_ALGORITHM(set_intersection)
MYCEL_SET_ALGORITHM(set_symmetric_difference)
MYCEL_SET_ALGORITHM(set_union)
}}
THRUST_NAMESPACE_END
