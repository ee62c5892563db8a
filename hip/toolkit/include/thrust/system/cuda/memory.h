// Our back end has these names (thrust/detail/config/device_system.h).
#pragma once
#include <thrust/system/cpp/memory.h>
