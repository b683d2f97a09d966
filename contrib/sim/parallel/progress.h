/*
 * progress.h
 *	  How far each origin is applied, as a commit records it and a restart reads it.
 */
#ifndef PARALLEL_PROGRESS_H
#define PARALLEL_PROGRESS_H

#include "state.h"

void progress_log(const CommitGroup *group);
void progress_write_vector(const CommitGroup *group);
bool progress_covers(const CommitGroup *group);
int progress_restore(int origin);

#endif /* PARALLEL_PROGRESS_H */
