/*
 * crashpoint.h
 *	  Places where a process of a test build dies on purpose, such as before and after each fsync
 *	  and commit. Compiled only with -DRP_CRASH_POINTS.
 *
 * With replp2p.crash_point = 'capture_after_append', the next process that reaches
 * RP_CRASH_POINT("capture_after_append") exits by _exit(2). The postmaster treats this as a crash
 * of the cluster. 'stop:NAME' lets the process wait there for SIGCONT instead. Separate several
 * names by commas. 'NAME@gossip' concerns only that worker.
 *
 * RP_CRASH_POINT_IS_ARMED lets a process that is about to die damage something first, as a power
 * failure would.
 */
#ifndef RP_CRASHPOINT_H
#define RP_CRASHPOINT_H

#ifdef RP_CRASH_POINTS
/*
 * Exit or stop this process if replp2p.crash_point names this point, and no process has done so
 * here before. Use RP_CRASH_POINT(), which does nothing in normal builds.
 */
void rp_crash_point_reached(const char *name);
/*
 * Return whether this process would exit or stop at the named crash point. Use
 * RP_CRASH_POINT_IS_ARMED(), which is false in normal builds.
 */
bool rp_crash_point_is_armed(const char *name);
#define RP_CRASH_POINT(name) rp_crash_point_reached(name)
#define RP_CRASH_POINT_IS_ARMED(name) rp_crash_point_is_armed(name)
#else
#define RP_CRASH_POINT(name) ((void) 0)
#define RP_CRASH_POINT_IS_ARMED(name) false
#endif

#endif /* RP_CRASHPOINT_H */
