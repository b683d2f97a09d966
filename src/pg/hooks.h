/*
 * hooks.h
 *	  All hooks that the extension installs in the server.
 */
#ifndef RP_HOOKS_H
#define RP_HOOKS_H

/* Install the hooks. _PG_init calls this once, if the server preloads the library. */
void rp_hooks_install(void);

#endif /* RP_HOOKS_H */
