// An instance that sends jobs and runs them. With the argument "start", it only starts pg-boss.
const { existsSync } = require('node:fs')
const { setTimeout } = require('node:timers/promises')
const { PgBoss } = require('pg-boss')

const { DB_HOST, DB_PORT, RP_STOP } = process.env
const boss = new PgBoss({ host: DB_HOST, port: DB_PORT, database: 'postgres', user: 'app' })

async function send () {
  console.log('confirmed', await boss.send('mail', {}))
}

// Run the next job, and return whether there was one.
async function run () {
  const [job] = await boss.fetch('mail')
  if (!job) return false
  console.log('ran', job.id)
  await boss.complete('mail', job.id)
  return true
}

async function work () {
  // The queue is never empty, so all instances compete for its first job.
  for (let i = 0; i < 10; i++) await send()
  while (!existsSync(RP_STOP)) {
    try {
      await send()
      await run()
    } catch (error) {
      console.log(error.message)
      await setTimeout(100)
    }
  }
  while (await run());
}

boss.on('error', error => console.log(error.message))
boss.start().then(async () => {
  await boss.createQueue('mail')
  if (process.argv[2] !== 'start') await work()
  process.exit(0)
})
