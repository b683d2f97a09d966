/*
 * sequences.h
 *	  Keeps sequences among the values of this node when users change them.
 */
#ifndef RP_GUARD_SEQUENCES_H
#define RP_GUARD_SEQUENCES_H

/* Install the hook that prepares ALTER SEQUENCE. Called by _PG_init before rp_publish_install(). */
void		rp_sequences_alter_install(void);
/* Install the other hooks. Called by _PG_init. */
void		rp_sequences_hooks_install(void);

#endif							/* RP_GUARD_SEQUENCES_H */
