// Memory of Thrust's vectors: that of Malloc for device_vector, and shared memory for the universal ones.
#pragma once
#pragma GCC system_header

THRUST_NAMESPACE_BEGIN
namespace system { namespace cuda {
template <class T> using pointer = thrust::pointer<T, tag, thrust::tagged_reference<T, tag>>;
template <class T> using universal_pointer = thrust::pointer<T, tag, typename std::add_lvalue_reference<T>::type>;

template <int kind, class Pointer> struct resource final : thrust::mr::memory_resource<Pointer> {
    Pointer do_allocate(size_t bytes, size_t = 0) override
    {
        void *at;
        mycel_thrust::check(kind == MYCEL_HOST_ON_THE_DEVICE ? mycel_host_allocate(&at, bytes)
                                                             : mycel_host_allocate_shared(&at, bytes, kind, 0));
        return Pointer(at);
    }
    void do_deallocate(Pointer at, size_t, size_t) override { (void)mycel_host_free(at.get()); }
};
typedef resource<MYCEL_HOST_ON_THE_DEVICE, pointer<void>> memory_resource;
typedef resource<MYCEL_HOST_MANAGED, universal_pointer<void>> universal_memory_resource;
typedef resource<MYCEL_HOST_PINNED, universal_pointer<void>> universal_host_pinned_memory_resource;
}}
THRUST_NAMESPACE_END
