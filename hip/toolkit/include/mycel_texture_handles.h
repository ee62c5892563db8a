// The names of texture objects for the host's C++ compiler, which has no second attempt as `mycel cc` has.
//
// The vendors' type is a handle, which headers often declare again. Ours is a struct, so it must yield to such a typedef.
// It lies in a namespace with a using-directive, since a qualified name prefers a global declaration to that. But a
// typedef can't declare a qualified name. So the name's first mention is unqualified, and all later ones are qualified.
// That rules out a definition in another scope. Some errors about one print nothing of ours but a name, so our names
// contain the flag that helps.
// clang-format off
#pragma GCC system_header

#if defined(cudaHostRegisterDefault) && !defined(cudaTextureObject_t)
#define cudaTextureObject_t MYCEL_GLOBAL_SCOPE cudaTextureObject_t_unless_MYCEL_OWN_NAMES
#pragma push_macro("cudaTextureObject_t")
#undef cudaTextureObject_t
#define cudaTextureObject_t _Pragma("pop_macro(\"cudaTextureObject_t\")") cudaTextureObject_t_unless_MYCEL_OWN_NAMES
#endif
#if defined(hipHostRegisterDefault) && !defined(hipTextureObject_t)
#define hipTextureObject_t MYCEL_GLOBAL_SCOPE hipTextureObject_t_unless_MYCEL_OWN_NAMES
#pragma push_macro("hipTextureObject_t")
#undef hipTextureObject_t
#define hipTextureObject_t _Pragma("pop_macro(\"hipTextureObject_t\")") hipTextureObject_t_unless_MYCEL_OWN_NAMES
#endif

// g++ shows no macro of a system header in an error. This line marker ends that status, and names the error's place.
#ifndef __clang__
# 1 "<compile with -DMYCEL_OWN_NAMES to keep your own type>"
#endif
#define MYCEL_GLOBAL_SCOPE ::
