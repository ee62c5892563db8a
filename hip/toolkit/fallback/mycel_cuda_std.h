// libcu++'s cuda::std is the host's library here, since Clang lets a kernel call every constexpr function.
#pragma once
#pragma GCC system_header
namespace cuda {
namespace std {
using namespace ::std;
}
}
