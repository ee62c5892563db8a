//! The libraries of the building system. Their names and folders differ between distributions, so pkg-config is asked.
//! Where it is missing or doesn't know a library, the answers are those of Debian 12.
const std = @import("std");

/// pkg-config's answers by their questions, since hundreds of programs link the same libraries.
var answers: std.StringHashMapUnmanaged(?[]const u8) = .empty;

fn ask(b: *std.Build, option: []const u8, package: []const u8) ?[]const u8 {
    const known = answers.getOrPut(b.allocator, b.fmt("{s} {s}", .{ option, package })) catch @panic("OOM");
    if (known.found_existing) return known.value_ptr.*;
    var status: u8 = undefined;
    const printed = b.runAllowFail(&.{ "pkg-config", option, package }, &status, .ignore) catch "";
    const answer = std.mem.trim(u8, printed, " \n");
    known.value_ptr.* = if (answer.len > 0) answer else null;
    return known.value_ptr.*;
}

/// The linker's name for a library of build/layers.zig. msgpack's has another one since its version 6.
pub fn linkName(b: *std.Build, name: []const u8) []const u8 {
    if (!std.mem.eql(u8, name, "msgpackc")) return name;
    const flag = ask(b, "--libs-only-l", "msgpack-c") orelse return name;
    return flag["-l".len..];
}

/// The path of the file that programs load, libNAME.so.N with the highest N. `package` is pkg-config's name for it.
pub fn sharedObject(b: *std.Build, package: []const u8, name: []const u8) ?[]const u8 {
    const folder = ask(b, "--variable=libdir", package) orelse b.fmt("/usr/lib/{t}-linux-gnu", .{b.graph.host.result.cpu.arch});
    var version: u32 = 64;
    while (version > 0) {
        version -= 1;
        const path = b.fmt("{s}/lib{s}.so.{d}", .{ folder, name, version });
        std.Io.Dir.cwd().access(b.graph.io, path, .{}) catch continue;
        return path;
    }
    return null;
}

/// Links a program without Zig's compiler_rt where it can: on x86_64 the product calls nothing of it (core/wide.h), and to
/// build it takes longer than any module.
pub fn omitCompilerLibrary(program: *std.Build.Step.Compile) void {
    if (program.rootModuleTarget().cpu.arch == .x86_64) program.bundle_compiler_rt = false;
}
