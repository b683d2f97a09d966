/*
 * writes.h
 *	  Refuses writes to replicated tables that other nodes would not get.
 */
#ifndef RP_GUARD_WRITES_H
#define RP_GUARD_WRITES_H

/* ERROR if this database has left its group by rejoin(), and has not joined again yet. */
void		rp_rejoin_ended_required(void);
/* Install the hooks. Called by _PG_init. */
void		rp_write_guard_install(void);
/* ERROR if a table or sequence belongs to the extension, and the current user is no superuser. */
void		rp_own_table_check(Oid relid);

#endif							/* RP_GUARD_WRITES_H */
