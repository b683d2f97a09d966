/*
 * orphans.h
 *	  The writes of the apply worker, and its check of foreign keys before the commit.
 */
#ifndef INTEGRITY_ORPHANS_H
#define INTEGRITY_ORPHANS_H

#include "state.h"

void row_store(Session *s, int key, Row row, const Txn *writer, bool is_vouched);
void row_displace(Session *s, int key);
void orphans_note_all(Session *s, int fk);
void orphans_check(Session *s);

#endif /* INTEGRITY_ORPHANS_H */
