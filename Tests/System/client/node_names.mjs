// node_names.mjs CLIENT TYPESCRIPT: prints what the Node client in the folder CLIENT offers, one fact a line. TYPESCRIPT is
// the folder of the compiler's package.
//
// A compatible change only adds lines. So each alternative of a union has its own line, "may be left out" is said only of
// what callers pass, and "is always there" only of what they get. Parameters are named by their positions.

import { createRequire } from 'node:module'
import { pathToFileURL } from 'node:url'

const [folder, compiler] = process.argv.slice(2)
const ts = createRequire(import.meta.url)(`${compiler}/lib/typescript.js`)
const facts = new Set()

// What exists when a program runs.

function describeObject(name, object) {
  const prototype = Object.getPrototypeOf(object)
  const methods = prototype === Object.prototype ? [] : Object.getOwnPropertyNames(prototype)
  for (const member of [...Object.keys(object), ...methods].filter(one => one !== 'constructor')) {
    const value = object[member]
    facts.add(`code ${name}.${member}${typeof value === 'function' ? '()' : ''}`)
    if (value?.constructor === Object) describeObject(`${name}.${member}`, value)
  }
}

const exported = await import(pathToFileURL(`${folder}/src/index.js`))
for (const [name, value] of Object.entries(exported)) {
  facts.add(`code ${name}`)
  if (!(value.prototype instanceof Error)) continue
  describeObject(name, new value())
  for (let base = Object.getPrototypeOf(value); base.name; base = Object.getPrototypeOf(base)) {
    facts.add(`code ${name} is ${base.name}`)
  }
}
// It connects to nothing yet.
describeObject('Client', new exported.Client({ urls: 'https://127.0.0.1', token: 't' }))

// What the declarations promise.

const file = `${folder}/types/index.d.ts`
const program = ts.createProgram([file], { strict: true, lib: ['lib.es2022.d.ts'], types: [] })
const checker = program.getTypeChecker()
const symbols = checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)))
const typeOf = symbol => checker.getTypeOfSymbolAtLocation(symbol, program.getSourceFile(file))
const isOwn = symbol => symbol?.declarations?.some(one => !program.isSourceFileDefaultLibrary(one.getSourceFile()))
const described = new Set()

function describeType(name, type, isInput) {
  for (const one of type.isUnion() ? type.types : [type]) {
    const symbol = one.aliasSymbol ?? one.symbol
    if (symbols.includes(symbol) && symbol.name !== name) {
      facts.add(`type ${name}: ${symbol.name}`)
      describeExport(symbol, isInput)
    } else if (['Promise', 'Array'].includes(one.symbol?.name)) {
      describeType(`${name}<${one.symbol.name}>`, checker.getTypeArguments(one)[0], isInput)
    } else if (one.isIntersection() || isOwn(one.symbol) || one.getStringIndexType()?.isUnion()) {
      describeMembers(name, one, isInput)
    } else if (!(one.flags & ts.TypeFlags.Undefined)) {
      facts.add(`type ${name}: ${checker.typeToString(one)}`)
    }
  }
}

function describeMembers(name, type, isInput) {
  for (const property of checker.getPropertiesOfType(type).filter(isOwn)) {
    const member = `${name}.${property.name}`
    const isOptional = Boolean(property.flags & ts.SymbolFlags.Optional)
    if (isInput && isOptional) facts.add(`type ${member} may be left out`)
    if (!isInput && !isOptional) facts.add(`type ${member} is always there`)
    describeType(member, typeOf(property), isInput)
  }
  if (type.getStringIndexType()) describeType(`${name}.*`, type.getStringIndexType(), isInput)
  for (const signature of type.getCallSignatures()) {
    describeParameters(name, signature, !isInput)
    describeType(`${name}()`, signature.getReturnType(), isInput)
  }
}

function describeParameters(name, signature, isInput) {
  for (const [position, parameter] of signature.parameters.entries()) {
    if (parameter.valueDeclaration.questionToken) facts.add(`type ${name}(${position}) may be left out`)
    describeType(`${name}(${position})`, typeOf(parameter), isInput)
  }
}

function describeExport(symbol, isInput) {
  if (described.has(`${symbol.name} ${isInput}`)) return
  described.add(`${symbol.name} ${isInput}`)
  const isFunction = symbol.flags & ts.SymbolFlags.Function
  describeType(symbol.name, isFunction ? typeOf(symbol) : checker.getDeclaredTypeOfSymbol(symbol), isInput)
  if (symbol.flags & ts.SymbolFlags.Class) {
    for (const signature of typeOf(symbol).getConstructSignatures()) describeParameters(symbol.name, signature, true)
  }
}

// Functions and classes come first, because they show which types are inputs.
for (const symbol of symbols.filter(one => one.flags & ts.SymbolFlags.Value)) describeExport(symbol, false)
for (const symbol of symbols) {
  facts.add(`type ${symbol.name}`)
  if (!described.has(`${symbol.name} true`)) describeExport(symbol, false)
}

console.log([...facts].sort().join('\n'))
