// Who uses the page, and the login.

export const session = { subject: '', roles: [], local: false }

const ranks = ['viewer', 'analyst', 'supervisor', 'operator']

/** Each role may do all that the one before it may. */
export const may = role => ranks.slice(ranks.indexOf(role)).some(rank => session.roles.includes(rank))
export const isSupervisor = () => may('supervisor')
export const isOperator = () => may('operator')

/** Makes a label a verdict, which can be taken back. A source has at most 64 bytes. */
export function verdictSource() {
  const source = `review:${session.subject}`
  return source.slice(0, new TextEncoder().encodeInto(source, new Uint8Array(64)).read)
}

let running

/** Asks for a token until the server accepts one. */
export function signIn() {
  running ??= ask().finally(() => {
    running = undefined
  })
  return running
}

function ask() {
  const dialog = document.querySelector('#login')
  const input = dialog.querySelector('input')
  const error = dialog.querySelector('#login-error')
  return new Promise(resolve => {
    dialog.oncancel = event => event.preventDefault()
    dialog.onclose = () => dialog.showModal()
    dialog.querySelector('form').onsubmit = async event => {
      event.preventDefault()
      error.textContent = await submit({ token: input.value.trim() })
      if (error.textContent) return input.select()
      input.value = ''
      dialog.onclose = null
      dialog.close()
      resolve()
    }
    dialog.showModal()
    offerSignOn(dialog.querySelector('#sign-on')).catch(() => {})
  })
}

const base64URL = bytes =>
  btoa(String.fromCharCode(...new Uint8Array(bytes)))
    .replace(/[+/]/g, sign => (sign === '+' ? '-' : '_'))
    .replace(/=/g, '')
const random = () => base64URL(crypto.getRandomValues(new Uint8Array(32)))
const home = `${location.origin}/console/`

/** Shows the button if the nodes know an identity provider. The flow is the authorization code with PKCE. */
async function offerSignOn(button) {
  const answer = await fetch('/console/sign-on')
  if (answer.status !== 200) return
  const { authorization_endpoint, client_id, scope } = await answer.json()
  button.hidden = false
  button.onclick = async () => {
    const begun = { state: random(), verifier: random(), place: location.hash }
    sessionStorage.setItem('sign-on', JSON.stringify(begun))
    const url = new URL(authorization_endpoint)
    for (const [name, value] of Object.entries({
      response_type: 'code',
      client_id,
      scope,
      redirect_uri: home,
      state: begun.state,
      code_challenge: base64URL(await crypto.subtle.digest('SHA-256', new TextEncoder().encode(begun.verifier))),
      code_challenge_method: 'S256',
    }))
      url.searchParams.set(name, value)
    location.assign(url)
  }
}

/** Logs in if the provider has sent the browser back from a sign-on that this tab began. */
export async function finishSignOn() {
  const query = new URLSearchParams(location.search)
  const begun = JSON.parse(sessionStorage.getItem('sign-on'))
  if (!begun || query.get('state') !== begun.state) return
  sessionStorage.removeItem('sign-on')
  history.replaceState(null, '', home + begun.place)
  document.querySelector('#login-error').textContent = query.has('code')
    ? await submit({ code: query.get('code'), code_verifier: begun.verifier, redirect_uri: home })
    : `The sign-on has failed: ${query.get('error_description') ?? query.get('error')}`
}

/** Returns what is wrong, or an empty text. */
async function submit(login) {
  try {
    const headers = { 'Content-Type': 'application/json', 'Redoubt-Console': '1' }
    const answer = await fetch('/console/session', { method: 'POST', headers, body: JSON.stringify(login) })
    if (answer.status === 401 && 'token' in login) return 'The token is not valid, or it has expired.'
    if (!answer.ok) return (await answer.json().catch(() => ({}))).detail ?? `Status ${answer.status}. Try again.`
    const found = await fetch('/console/session')
    if (!found.ok) return 'The server has not kept this login. End `redoubt console` if it runs, and start it again.'
    const now = await found.json()
    if (session.subject && now.subject !== session.subject) {
      // Changes that wait must not be made in another name.
      location.reload()
      return new Promise(() => {})
    }
    Object.assign(session, now)
    document.querySelector('#subject').textContent = session.subject
    return ''
  } catch {
    return 'No node answers. Try again.'
  }
}

export async function logOut() {
  await fetch('/console/session', { method: 'DELETE', headers: { 'Redoubt-Console': '1' } })
  location.reload()
}
