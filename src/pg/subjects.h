/*
 * subjects.h
 *	  Creates the shared memory, with the state of each subject.
 */
#ifndef RP_SUBJECTS_H
#define RP_SUBJECTS_H

/* Request the memory, in the postmaster. */
void rp_shmem_request(void);
/* Initialize the memory, or attach to it where processes are not forked. */
void rp_shmem_startup(void);

#endif /* RP_SUBJECTS_H */
